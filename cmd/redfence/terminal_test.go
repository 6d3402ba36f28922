package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/redfence/redfence/cmd/redfence/internal/cli"
)

// terminalRun is a command that runs in a terminal of its own.
type terminalRun struct {
	t      *testing.T
	screen *os.File // writing to it types keys
	tty    *os.File
	mu     sync.Mutex
	text   bytes.Buffer // all that was written to the terminal
	cancel context.CancelFunc
	ended  chan int
}

// runInTerminal starts a command whose input and output are a terminal of a size.
func runInTerminal(t *testing.T, columns, lines uint16, args ...string) *terminalRun {
	t.Helper()
	t.Setenv("TERM", "xterm")
	t.Setenv("COLUMNS", "")
	screen, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	if err := pty.Setsize(tty, &pty.Winsize{Cols: columns, Rows: lines}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	r := &terminalRun{t: t, screen: screen, tty: tty, cancel: cancel, ended: make(chan int, 1)}
	go func() { _, _ = io.Copy(r, screen) }()
	go func() {
		r.ended <- cli.Run(ctx, version, args, tty, tty, tty)
	}()
	t.Cleanup(func() {
		cancel()
		tty.Close()
		screen.Close()
	})
	return r
}

func (r *terminalRun) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.Write(b)
}

func (r *terminalRun) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.String()
}

// waitFor waits until the terminal has got a text. On a busy machine a command that bounds its load refreshes rarely.
func (r *terminalRun) waitFor(want string) {
	r.t.Helper()
	got := ""
	for range 3 {
		got = retry(func() (string, bool) { s := r.String(); return s, strings.Contains(s, want) })
		if strings.Contains(got, want) {
			return
		}
	}
	r.t.Fatalf("no %q in the terminal: %q", want, got)
}

// end ends the command as Ctrl-C does, and returns its exit status.
func (r *terminalRun) end() int {
	r.t.Helper()
	r.cancel()
	return r.wait()
}

// press types keys.
func (r *terminalRun) press(keys string) {
	r.t.Helper()
	if _, err := r.screen.WriteString(keys); err != nil {
		r.t.Fatal(err)
	}
}

// wait returns the exit status of the command.
func (r *terminalRun) wait() int {
	r.t.Helper()
	select {
	case status := <-r.ended:
		return status
	case <-time.After(10 * time.Second):
		r.t.Fatal("the command has not ended")
		return 0
	}
}
