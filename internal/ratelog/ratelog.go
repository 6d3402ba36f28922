// Package ratelog limits how often a line is logged, so that neither clients nor a lasting fault can flood the log.
package ratelog

import (
	"cmp"
	"log/slog"
	"time"
)

// Logger is a slog.Logger with rate-limited warnings. It is safe for concurrent use.
type Logger struct {
	*slog.Logger
	limiter *Limiter
}

// New returns a Logger that writes to log, or discards if log is nil.
func New(log *slog.Logger) Logger {
	return Logger{cmp.Or(log, slog.New(slog.DiscardHandler)), NewLimiter()}
}

// Due returns true once a minute for each message.
func (l Logger) Due(msg string) bool { return l.limiter.Allow(msg, time.Minute) }

// WarnLimited logs a warning if its message is due.
func (l Logger) WarnLimited(msg string, args ...any) {
	if l.Due(msg) {
		l.Warn(msg, args...)
	}
}
