package clients_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

// A worker is a process that takes locks with one client. Its arguments are the driver's
// mode, a user with the password "secret" or "", and the addresses of nodes. It reads these commands, one on a line:
//
//	hold ID KIND NAME TTL WAIT            acquires a lock; KIND is mutex, read or a number of permits; in ms, and -1 waits forever
//	check ID                              asks the grant whether it is held
//	leave ID                              ends the work, also in advance
//	cancel ID                             cancels the wait
//	loop ID KIND NAME TTL WAIT WORK TIME  acquires, works and releases, at least once, until TIME has passed; in asyncio, a further
//	                                      time is a pause before each acquire
//	send ID COMMAND...                    except in Java, sends a command through the application's client
//	close ID                              closes the client; the worker then exits by itself when its input ends
//	then ID ACTION                        right after the hold's next event, does close or, in an event loop, stop (SIGSTOP)
//	starve ID HOLD                        in Java with LOOP=virtual, takes the only carrier from the thread of that hold
//	task ID KIND NAME TTL AT-LEAST        in Java, like hold for a ShedLock task
//
// Holds with the same kind, name and TTL share one lock object. The worker prints the ID
// and an event: "granted TOKEN", "signal" when it is told of a loss, "true" or "false" after
// a check, and at the end "ok", "lost", "held", "cancelled" or "error ...". A loop prints only "looped GRANTS TIMEOUTS".
// "granted TOKEN ended" says that the work has begun on a grant that was no longer held.
type worker struct {
	name   string // also the name of its own lock
	user   string
	t      *testing.T
	cmd    *exec.Cmd
	in     io.WriteCloser
	stderr strings.Builder
	closed bool          // it was told to close its client
	exited chan struct{} // closed at the end of its output

	mu    sync.Mutex
	holds []*hold
}

// The modes of the drivers. The Go client has none.
const (
	single   = "single"
	sentinel = "sentinel"
	cluster  = "cluster"
	small    = "small" // as single, with a pool of four connections in Python
)

// failoverModes returns the modes in which a client knows several nodes, Cluster mode first.
func failoverModes(client string) []string {
	switch {
	case client == goClient:
		return []string{cluster}
	case *oldRedisPy && (client == "Python" || client == "asyncio"):
		return []string{sentinel}
	}
	return []string{cluster, sentinel}
}

const (
	goClient   = "Go"
	javaClient = "Java"
)

var clients = []string{goClient, "Python", "asyncio", "Node", javaClient}

// program returns the command line of a client's worker or load program.
func program(t *testing.T, client, name string) []string {
	t.Helper()
	python, root := drivers.Python(t), testenv.Root(t)
	return map[string][]string{
		goClient:   {os.Args[0], name},
		"Python":   {python, "-B", filepath.Join(root, "client/python/tests", name+".py"), "threads"},
		"asyncio":  {python, "-B", filepath.Join(root, "client/python/tests", name+".py"), "asyncio"},
		"Node":     {"node", "--expose-gc", filepath.Join(root, "client/node/test", name+".js")},
		javaClient: append([]string{"java"}, drivers.JVM(drivers.Jars(t), "io.github.redfence."+strings.ToUpper(name[:1])+name[1:])...),
	}[client]
}

func releasedWorkers(t *testing.T, commit string) string {
	return filepath.Join(testenv.Root(t), "tmp/workers", commit)
}

// releasedProgram changes the command line of a worker to use the client of a commit. Python needs PYTHONPATH instead.
func releasedProgram(t *testing.T, command []string, client, commit string) []string {
	switch dir := releasedWorkers(t, commit); client {
	case goClient:
		command[0] = filepath.Join(dir, "worker")
	case "Node":
		command[len(command)-1] = filepath.Join(dir, "client/node/test/worker.js")
	case javaClient:
		command[slices.Index(command, "-cp")+1] = filepath.Join(dir, "classes") + ":" + drivers.Jars(t)
	}
	return command
}

func startWorker(t *testing.T, client, mode string, addrs ...string) *worker {
	t.Helper()
	return startProgram(t, program(t, client, workerArgument), client, mode, "", addrs...)
}

func startProgram(t *testing.T, command []string, client, mode, user string, addrs ...string) *worker {
	t.Helper()
	w := &worker{name: client + "/" + mode, user: user, t: t, exited: make(chan struct{})}
	w.cmd = exec.Command(command[0], slices.Concat(command[1:], []string{mode, user}, addrs)...)
	w.cmd.Stderr, w.cmd.SysProcAttr = &w.stderr, testenv.ChildAttr()
	var err error
	w.in, err = w.cmd.StdinPipe()
	check(t, err)
	out, err := w.cmd.StdoutPipe()
	check(t, err)
	check(t, w.cmd.Start())
	t.Cleanup(func() {
		if stderr := w.stop(); t.Failed() {
			t.Logf("stderr of %s:\n%s", w.name, stderr)
		}
	})
	go w.listen(out)
	if client == javaClient { // it loads its classes before any short lease begins
		w.hold("read", "team:warm-up", longLease, forever).granted(0).release()
	}
	return w
}

// stop kills the worker, and returns its standard error.
func (w *worker) stop() string {
	_ = w.cmd.Process.Kill() // it may have exited
	_ = w.cmd.Wait()
	return w.stderr.String()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// untilExit ends the worker's input, and waits for its exit.
func (w *worker) untilExit() {
	w.t.Helper()
	check(w.t, w.in.Close())
	select {
	case <-w.exited:
	case <-time.After(process.Wait):
		w.t.Fatalf("%s doesn't exit", w.name)
	}
}

func (w *worker) untilStopped() {
	w.t.Helper()
	process.Until(w.t, w.name+" is stopped", func() bool {
		var status syscall.WaitStatus
		pid, _ := syscall.Wait4(w.cmd.Process.Pid, &status, syscall.WUNTRACED|syscall.WNOHANG, nil) // after an error it tries again
		return pid > 0 && status.Stopped()
	})
}

func (w *worker) listen(out io.Reader) {
	defer close(w.exited)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		first, text, _ := strings.Cut(lines.Text(), " ")
		if id, err := strconv.Atoi(first); err == nil {
			w.mu.Lock()
			w.holds[id].events <- event{text, time.Now()}
			w.mu.Unlock()
		}
	}
}

func (w *worker) send(words ...any) {
	w.t.Helper()
	_, err := fmt.Fprintln(w.in, words...)
	check(w.t, err)
}

func (w *worker) signal(s syscall.Signal) {
	w.t.Helper()
	check(w.t, w.cmd.Process.Signal(s))
}

const (
	forever     = -time.Millisecond
	untilServed = -2 * time.Millisecond // forever, and never cancelled: a Python thread would have to poll its cancel event
)

// hold starts an acquisition.
func (w *worker) hold(kind, name string, ttl, wait time.Duration) *hold {
	w.t.Helper()
	return w.start("hold", kind, name, ttl, wait)
}

func (w *worker) start(command, kind, name string, times ...time.Duration) *hold {
	w.t.Helper()
	w.mu.Lock()
	h := &hold{worker: w, id: len(w.holds), lock: name, events: make(chan event, 16)}
	w.holds = append(w.holds, h)
	w.mu.Unlock()
	w.send(append([]any{command, h.id, kind, name}, each(times, func(d time.Duration) any { return d.Milliseconds() })...)...)
	return h
}

// mutex starts an acquisition of the worker's own lock.
func (w *worker) mutex(ttl time.Duration) *hold {
	w.t.Helper()
	return w.hold("mutex", w.name, ttl, forever)
}

// A hold is one acquisition by a worker.
type hold struct {
	*worker
	id     int
	lock   string
	token  int64
	left   bool
	events chan event
}

type event struct {
	text string
	at   time.Time
}

func (h *hold) tell(command string) *hold {
	h.t.Helper()
	h.send(command, h.id)
	return h
}

// leave ends the work, unless it was told to before.
func (h *hold) leave() {
	h.t.Helper()
	if !h.left {
		h.tell("leave").left = true
	}
}

func (h *hold) next() event {
	h.t.Helper()
	select {
	case e := <-h.events:
		return e
	case <-time.After(2 * process.Wait):
		h.t.Fatalf("%s reports nothing about hold %d of %s", h.name, h.id, h.lock)
		return event{}
	}
}

// expect requires that the next event is want, and returns its time.
func (h *hold) expect(want string) time.Time {
	h.t.Helper()
	e := h.next()
	if e.text != want {
		h.t.Fatalf("%s reports %q about hold %d of %s, want %q", h.name, e.text, h.id, h.lock, want)
	}
	return e.at
}

// granted asserts that the next event is a grant, with a token greater than after.
func (h *hold) granted(after int64) *hold {
	h.t.Helper()
	e := h.next()
	if _, err := fmt.Sscanf(e.text, "granted %d", &h.token); err != nil || h.token <= after {
		h.t.Fatalf("%s reports %q about hold %d of %s, want a token above %d", h.name, e.text, h.id, h.lock, after)
	}
	return h
}

// release requires that the lock is still held, and is released without an error.
func (h *hold) release() {
	h.t.Helper()
	h.tell("check").expect("true")
	h.tell("leave").expect("ok")
}

// quiet requires that there is no event yet.
func (h *hold) quiet() {
	h.t.Helper()
	if len(h.events) > 0 {
		h.t.Fatalf("%s reports %q about hold %d of %s, want nothing yet", h.name, h.next().text, h.id, h.lock)
	}
}
