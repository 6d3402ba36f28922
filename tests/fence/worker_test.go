package fence_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

// A worker is a process that runs the page's code with one library. For each line with a
// lease in milliseconds it deposits 10. After each step it prints the step's name and
// waits for an empty line. At the end it prints "accepted", "rejected" or "error ...".
type worker struct {
	t       *testing.T
	library string
	cmd     *exec.Cmd
	in, out *os.File
	lines   *bufio.Scanner
}

const (
	accepted = "accepted"
	rejected = "rejected"
)

func startWorker(t *testing.T, library string, env []string, program string, args ...string) *worker {
	t.Helper()
	cmd := exec.Command(program, args...)
	stdin, in := pipe(t)
	out, stdout := pipe(t)
	defer stdout.Close() // so that out ends when the worker exits
	var stderr strings.Builder
	cmd.Env, cmd.SysProcAttr = env, testenv.ChildAttr()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("stderr of %s:\n%s", library, &stderr)
		}
	})
	return &worker{t, library, cmd, in, out, bufio.NewScanner(out)}
}

func pipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	return r, w
}

// run sends a line and lets the deposit proceed until the step stop or its end. It returns
// the last line that the worker printed.
func (w *worker) run(line, stop string) string {
	w.t.Helper()
	for ; ; line = "" {
		fmt.Fprintln(w.in, line)
		_ = w.out.SetReadDeadline(time.Now().Add(2 * process.Wait)) // without it, the test's timeout applies
		if !w.lines.Scan() {
			w.t.Fatalf("%s doesn't reply: %v", w.library, w.lines.Err())
		}
		if said := w.lines.Text(); said == stop || said != afterAcquire && said != afterToken && said != afterRead {
			return said
		}
	}
}

// begin starts a deposit and leaves it after a step. On a busy machine the lease can
// expire before that. Nothing is deposited then, and begin retries with a longer lease.
func (w *worker) begin(lease time.Duration, step string) {
	w.t.Helper()
	for range 6 {
		said := w.run(fmt.Sprint(lease.Milliseconds()), step)
		if said == step {
			return
		}
		w.t.Logf("%s with a lease of %v, before step %s: %s", w.library, lease, step, said)
		lease = min(2*lease, longLease)
	}
	w.t.Fatalf("%s doesn't reach step %s", w.library, step)
}

// finish completes the deposit, and reports whether it was accepted.
func (w *worker) finish() bool {
	w.t.Helper()
	said := w.run("", "")
	if said != accepted && said != rejected {
		w.t.Fatalf("%s: %s", w.library, said)
	}
	return said == accepted
}
