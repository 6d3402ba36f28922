package compat_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
)

const (
	// newNames and sameName are the workers of a loop, and the ends of their names. The first has a new name in each cycle.
	newNames, sameName = "new:", "same"
	// slowCall is the duration from which a call is logged.
	slowCall = time.Second
)

// tally counts the calls of a worker.
type tally struct {
	calls   int
	failed  map[string]int // by kind: acquire, extend or release
	longest time.Duration
}

// lost returns the number of failed acquires and extends.
func (c tally) lost() int { return c.failed["acquire"] + c.failed["extend"] }

func (c tally) String() string {
	return fmt.Sprintf("%6d calls, failed: %3d acquires, %3d extends, %3d releases; longest %5.2f s",
		c.calls, c.failed["acquire"], c.failed["extend"], c.failed["release"], c.longest.Seconds())
}

// loop is a running program that acquires, extends and releases with one library.
type loop struct {
	t      *testing.T
	name   string
	cmd    *exec.Cmd
	input  io.Closer
	stderr bytes.Buffer
	done   chan struct{} // closed when the output has ended

	mu      sync.Mutex
	tallies map[string]*tally // by worker
}

// startLoop starts a library's loop on the masters of a system.
func startLoop(t *testing.T, run runner, library, system, addresses string) *loop {
	prefix := strings.ReplaceAll(library, " ", ".") + ":"
	names := prefix + newNames + "," + prefix + sameName
	l := &loop{t: t, name: library + " on " + system, cmd: run(library, addresses, names, "loop"), done: make(chan struct{})}
	l.reset()
	l.cmd.Stderr, l.cmd.SysProcAttr = &l.stderr, testenv.ChildAttr()
	output, err := l.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	l.input, err = l.cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := l.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(l.done)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			l.count(lines.Text())
		}
	}()
	t.Cleanup(func() {
		// Both fail if end has been called.
		_ = l.cmd.Process.Kill()
		<-l.done
		_ = l.cmd.Wait()
		if t.Failed() && l.stderr.Len() > 0 {
			t.Logf("%s:\n%s", l.name, &l.stderr)
		}
	})
	return l
}

// count adds a line of the program: the name, the kind of call, its milliseconds, and "ok" or "FAIL" with a reason.
func (l *loop) count(line string) {
	var name, kind, result string
	var ms int64
	if _, err := fmt.Sscan(line, &name, &kind, &ms, &result); err != nil {
		l.t.Errorf("%s printed %q: %v", l.name, line, err)
		return
	}
	took, failed := time.Duration(ms)*time.Millisecond, result != "ok"
	if failed || took >= slowCall {
		logAt(l.t, "%s: %s", l.name, line)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.tallies[newNames]
	if strings.HasSuffix(name, sameName) {
		c = l.tallies[sameName]
	}
	c.calls++
	c.longest = max(c.longest, took)
	if failed {
		c.failed[kind]++
	}
}

// calls returns how many calls on new names have returned since reset.
func (l *loop) calls() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tallies[newNames].calls
}

// reset forgets the calls so far.
func (l *loop) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tallies = map[string]*tally{newNames: {failed: map[string]int{}}, sameName: {failed: map[string]int{}}}
}

// end lets each worker finish its cycle, so that a call that hangs is counted, and returns the tallies.
func (l *loop) end() map[string]*tally {
	l.input.Close()
	select {
	case <-l.done:
	case <-time.After(programLimit):
		l.t.Fatalf("%s: a call has not returned", l.name)
	}
	if err := l.cmd.Wait(); err != nil {
		l.t.Errorf("%s: %v", l.name, err)
	}
	return l.tallies
}

// logAt logs a line with the time of day, by which it can be found in the log of a node.
func logAt(t *testing.T, format string, args ...any) {
	t.Helper()
	t.Log(time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}
