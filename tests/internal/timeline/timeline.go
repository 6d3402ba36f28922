// Package timeline records the faults of a simulated run and the logs of its nodes, and prints them if the run fails.
//
// A seed doesn't determine raft's random timeouts or the order of goroutines that wake at the same virtual time, so a failure may
// never repeat.
package timeline

import (
	"flag"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"
)

var always = flag.Bool("logs", false, "print the faults and the logs of the nodes also for a run that passes")

// Timeline is the record of one run. It is safe for concurrent use.
type Timeline struct {
	mu   sync.Mutex
	text strings.Builder
}

// New returns a Timeline that is printed at the end of a test that has failed.
func New(tb testing.TB) *Timeline {
	l := new(Timeline)
	tb.Cleanup(func() {
		if tb.Failed() || *always {
			tb.Log(l)
		}
	})
	return l
}

// Note records a step of the test. Its line has ">>>", which sets it apart from the logs.
func (l *Timeline) Note(format string, args ...any) { fmt.Fprintf(l, ">>> "+format+"\n", args...) }

// Logger returns a logger that records all levels.
func (l *Timeline) Logger() *slog.Logger {
	withoutTime := func(groups []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey && len(groups) == 0 {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: withoutTime}))
}

// Write records one line, after the minutes and seconds of the present time.
func (l *Timeline) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.WriteString(time.Now().Format("04:05.000000 "))
	return l.text.Write(line)
}

// String returns all lines so far.
func (l *Timeline) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return "timeline:\n" + l.text.String()
}
