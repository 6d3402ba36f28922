package logging

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/redfence/redfence/internal/ratelog"
)

// raftLogger writes raft's messages to a slog.Logger. Raft repeats its messages for as long as a member is away, so those
// about one member are logged at growing intervals.
type raftLogger struct {
	hclog.Logger // the null logger, for methods that raft doesn't call
	out          *slog.Logger
	name         string
	args         []any
	limiter      *ratelog.Limiter
	stop         <-chan struct{}
}

// ForRaft returns a logger for raft or a part of it. It is silent once stop is closed, since every connection breaks then.
func ForRaft(out *slog.Logger, limiter *ratelog.Limiter, name string, stop <-chan struct{}) hclog.Logger {
	return &raftLogger{Logger: hclog.NewNullLogger(), out: out.With("part", name), name: name, limiter: limiter, stop: stop}
}

// Raft's levels are lowered by one, since its information helps only to find a fault of the program.
var levels = map[hclog.Level]slog.Level{
	hclog.Trace: slog.LevelDebug - 4, hclog.Debug: slog.LevelDebug - 2,
	hclog.Info: slog.LevelDebug, hclog.Warn: slog.LevelInfo, hclog.Error: slog.LevelWarn,
}

// debugOnly are raft's messages that a member does not answer. Package replica logs that once a minute, with advice.
var debugOnly = []string{"failed to heartbeat to", "failed to contact"}

// memberOf returns the member that a message is about, if it names one.
func memberOf(args []any) string {
	if len(args) > 1 && slices.Contains([]any{"peer", "server-id", "target"}, args[0]) {
		return fmt.Sprint(args[1])
	}
	return ""
}

func (l *raftLogger) write(level hclog.Level, msg string, args []any) {
	select {
	case <-l.stop:
		return
	default:
	}
	at := levels[level]
	if slices.Contains(debugOnly, msg) {
		at = slog.LevelDebug
	}
	if !l.out.Enabled(context.Background(), at) || !l.limiter.AllowBackoff(l.name+msg+memberOf(args)) {
		return
	}
	all := append(l.args[:len(l.args):len(l.args)], args...)
	for i := range all {
		if f, ok := all[i].(hclog.Format); ok && len(f) > 0 {
			all[i] = fmt.Sprintf(f[0].(string), f[1:]...)
		}
	}
	l.out.Log(context.Background(), at, "raft: "+msg, all...)
}

func (l *raftLogger) Log(level hclog.Level, msg string, args ...any) { l.write(level, msg, args) }
func (l *raftLogger) Trace(msg string, args ...any)                  { l.write(hclog.Trace, msg, args) }
func (l *raftLogger) Debug(msg string, args ...any)                  { l.write(hclog.Debug, msg, args) }
func (l *raftLogger) Info(msg string, args ...any)                   { l.write(hclog.Info, msg, args) }
func (l *raftLogger) Warn(msg string, args ...any)                   { l.write(hclog.Warn, msg, args) }
func (l *raftLogger) Error(msg string, args ...any)                  { l.write(hclog.Error, msg, args) }
func (l *raftLogger) Name() string                                   { return l.name }
func (l *raftLogger) ImpliedArgs() []any                             { return l.args }

func (l *raftLogger) With(args ...any) hclog.Logger {
	c := *l
	c.args = append(l.args[:len(l.args):len(l.args)], args...)
	return &c
}

func (l *raftLogger) Named(name string) hclog.Logger { return l.ResetNamed(l.name + "." + name) }

func (l *raftLogger) ResetNamed(name string) hclog.Logger {
	c := *l
	c.name = name
	return &c
}

func (l *raftLogger) StandardLogger(*hclog.StandardLoggerOptions) *log.Logger {
	return log.New(io.Discard, "", 0)
}

var _ hclog.Logger = (*raftLogger)(nil)
