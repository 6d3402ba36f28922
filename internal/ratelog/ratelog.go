// Package ratelog limits the rate of warnings that clients can cause, so that they can't flood the log.
package ratelog

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/redfence/redfence/server/replica/logging"
)

// Logger is a slog.Logger with rate-limited warnings. It is safe for concurrent use.
type Logger struct {
	*slog.Logger
	limiter *logging.Limiter
}

// New returns a Logger that writes to log, or discards if log is nil.
func New(log *slog.Logger) Logger {
	return Logger{cmp.Or(log, slog.New(slog.DiscardHandler)), logging.NewLimiter()}
}

// Due returns true once a minute for each message.
func (l Logger) Due(msg string) bool { return l.limiter.Allow(msg, time.Minute) }

// WarnLimited logs a warning if its message is due.
func (l Logger) WarnLimited(msg string, args ...any) {
	if l.Due(msg) {
		l.Warn(msg, args...)
	}
}
