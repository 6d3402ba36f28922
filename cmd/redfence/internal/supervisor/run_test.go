package supervisor

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	Main()
	os.Exit(m.Run())
}

// fixedLease always has the same time left.
type fixedLease time.Duration

func (l fixedLease) Context() context.Context { return context.Background() }
func (l fixedLease) Left() time.Duration      { return time.Duration(l) }
func (l fixedLease) Grace() time.Duration     { return time.Second }

// TestStart checks what keeps a command from starting once the lock is acquired.
func TestStart(t *testing.T) {
	for _, c := range []struct {
		name    string
		left    time.Duration
		pending []os.Signal
		want    Result
	}{
		{"nothing", time.Hour, nil, Result{Started: true, Status: 3}},
		{"a signal for the command", time.Hour, []os.Signal{syscall.SIGUSR1}, Result{Started: true, Status: 3}},
		{"TERM", time.Hour, []os.Signal{syscall.SIGWINCH, syscall.SIGTERM}, Result{Status: 143}},
		{"INT", time.Hour, []os.Signal{syscall.SIGINT}, Result{Status: 130, Interrupted: true}},
		{"the end of the lease", 0, nil, Result{Lost: true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			signals := make(chan os.Signal, len(c.pending))
			for _, s := range c.pending {
				signals <- s
			}
			trace := filepath.Join(t.TempDir(), "ran")
			job := Job{Path: "/bin/sh", Argv: []string{"sh", "-c", `: >"$0"; exit 3`, trace}, Grace: time.Second}
			got, err := Run(job, fixedLease(c.left), signals, nil)
			if err != nil || got != c.want {
				t.Errorf("got %+v, %v; want %+v", got, err, c.want)
			}
			if _, err := os.Stat(trace); (err == nil) != c.want.Started {
				t.Errorf("the command's file: %v", err)
			}
		})
	}
}
