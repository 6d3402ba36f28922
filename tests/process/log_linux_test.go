package process_test

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestLogThatNobodyReads: a node whose log is stuck, as in a terminal that was stopped or with a
// collector that hangs, leads and ends like any other.
func TestLogThatNobodyReads(t *testing.T) {
	t.Parallel()
	c := process.New(t, 3)
	stuck := c.Nodes[0]
	stuck.Stderr = fullPipe(t)
	for _, n := range c.Nodes {
		n.Start()
	}
	c.Ready()
	giveLeadership(t, c, stuck, true)
	if took := firstSuccess(t, c.Nodes[1]); took > 3*time.Second {
		t.Errorf("the others were served after %v", took)
	}
	began := time.Now()
	if err := stuck.Terminate(); err != nil || time.Since(began) > 6*time.Second {
		t.Errorf("it ended with %v after %v", err, time.Since(began))
	}
}

// fullPipe is a pipe that takes no byte more, since nobody reads it.
func fullPipe(t *testing.T) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	size, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(make([]byte, size)); err != nil {
		t.Fatal(err)
	}
	return w
}
