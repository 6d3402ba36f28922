//go:build linux

package run

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// job is a command that starts the writers a and b.
type job struct {
	name, command string
	root          bool // it changes its user with the program that it is named after
}

// twoWriters has absolute paths, since su may reset PATH.
const twoWriters = `"$BIN/writer a | $BIN/writer b"`

var jobs = []job{
	{name: "pipeline", command: `sh -c ` + twoWriters},
	{name: "timeout", command: `sh -c 'timeout 1h writer a | timeout 1h writer b'`},
	{name: "su", command: `su -s /bin/sh nobody -c ` + twoWriters, root: true},
	{name: "runuser", command: `runuser -s /bin/sh nobody -c ` + twoWriters, root: true},
	{name: "setpriv", command: asNobody + `sh -c 'writer a & exec writer b'`, root: true},
	{name: "xargs", command: `xargs -n 1 -P 2 writer <<<'a b'`},
	{name: "master", command: `bash -c 'setsid writer a & set -m; writer b & wait'`},
}

const asNobody = `setpriv --reuid 65534 --regid 65534 --clear-groups `

// end is a way in which a job's lock ends.
type end struct {
	name        string
	flags       string
	cause       func(*holder)
	status      string        // of run
	obeysTerm   bool          // otherwise the writers ignore TERM
	closeStderr bool          // stderr is a pipe without a reader
	overlap     time.Duration // how long the job may write beside the next holder
}

const (
	// expiring leaves a loaded machine 1.8 s for a renewal and 200 ms for KILL.
	expiring = "--ttl 6s --grace 2s"
	// lasting is longer than any wait of the tests, so the lock ends only by a release or a break.
	lasting = "--ttl 10m"
)

var ends = []end{
	{name: "lease lost", flags: expiring, cause: (*holder).disconnect, status: "exit 1"},
	{name: "closed stderr", flags: expiring + " --on-ask WINCH", cause: (*holder).askAndDisconnect, status: "exit 1", closeStderr: true},
	{name: "STOP", flags: expiring, cause: func(h *holder) { h.signal(syscall.SIGSTOP) }, status: "exit 1"},
	{name: "KILL", flags: expiring, cause: func(h *holder) { h.signal(syscall.SIGKILL) }, status: "killed by KILL"},
	{name: "KILL of the group", flags: expiring, cause: func(h *holder) { h.signalGroup(syscall.SIGKILL) }, status: "killed by KILL"},
	{name: "KILL of the watchdog", flags: lasting, cause: (*holder).killWatchdog, status: "exit 1"},
	// The manual allows a second. The second one is for a loaded machine.
	{name: "break", flags: lasting, cause: func(h *holder) { h.do("LOCK.BREAK") }, status: "exit 1", overlap: 2 * time.Second},
	// The status is the command's, and differs between the jobs.
	{name: "TERM", flags: lasting, cause: func(h *holder) { h.signal(syscall.SIGTERM) }, status: "exit", obeysTerm: true},
}

// TestNoJobOutlivesItsLock ends each kind of job in each way, and takes the lock as the next holder.
func TestNoJobOutlivesItsLock(t *testing.T) {
	r := newRig(t)
	c := newCases(t, 4) // starting keeps the CPUs busy
	defer c.wait()
	for _, e := range ends {
		for _, j := range jobs {
			c.run(e.name+"/"+j.name, func(t *testing.T, started func()) {
				if j.root {
					needRoot(t)
					testenv.Program(t, j.name)
				}
				h := r.newScene(t).hold(e, "", j.command)
				h.pid("a")
				h.pid("b")
				started()
				h.endAndCheck(e)
			})
		}
		c.run(e.name+"/daemon", func(t *testing.T, started func()) {
			h := r.newScene(t).hold(e, "", `sh -c 'setsid -f writer a; writer b; :'`)
			h.pid("a")
			h.pid("b")
			started()
			h.awaitWrites(time.Second) // run needs half of it to recognize a daemon
			h.endAndCheck(e)
		})
	}
	c.run("lease lost/daemon after a failure", func(t *testing.T, started func()) {
		h := r.newScene(t).hold(ends[0], "", `sh -c 'setsid -f writer a; writer b & exit 3'`)
		h.pid("a")
		h.pid("b")
		started()
		h.awaitWrites(time.Second)
		h.endAndCheck(ends[0])
	})
	c.run("lease lost/daemon after status 0", func(t *testing.T, started func()) {
		e := ends[0]
		h := r.newScene(t).hold(e, "", `sh -c 'setsid -f probe daemon HUP INT TERM; writer a &'`)
		daemon := h.pid("daemon")
		started()
		h.awaitWrites(time.Second)
		h.endAndCheck(e, daemon)
		if seen := h.read("seen"); seen != "" {
			t.Errorf("the daemon was signalled: %s", seen)
		}
	})
}

// holder is a redfence run that reaches the node through a relay.
type holder struct {
	*shell
	relay *relay.Machine
}

// hold starts redfence run, after the words of prefix, for a job that is to end by e.
func (s *scene) hold(e end, prefix, command string) *holder {
	s.t.Helper()
	h := &holder{relay: relay.Start(s.t, s.node.Client, nil)}
	addr := h.relay.Addr()
	if !e.obeysTerm {
		s.env = append(s.env, "ON_TERM=ignore")
	}
	h.shell = s.newShell("exec " + prefix + "redfence run $LOCK --addr " + addr + " " + e.flags + " -- " + command)
	if e.closeStderr {
		reader, writer, err := os.Pipe()
		check(s.t, err)
		check(s.t, reader.Close())
		defer func() { _ = writer.Close() }()
		h.cmd.Stderr = writer
	}
	h.start()
	return h
}

func (h *holder) do(command string) {
	check(h.t, h.redis.Do(h.t.Context(), command, h.lock).Err())
}

func (h *holder) disconnect() { h.relay.Close() }

func (h *holder) killWatchdog() { check(h.t, syscall.Kill(h.named("lock-watchdog"), syscall.SIGKILL)) }

// askAndDisconnect makes run print a message while it holds the lock, and another when it has lost it.
func (h *holder) askAndDisconnect() {
	h.do("LOCK.ASK")
	h.awaitWrites(quiet)
	h.disconnect()
}

// awaitWrites waits until writer a has worked for d more.
func (h *holder) awaitWrites(d time.Duration) {
	h.t.Helper()
	count := func() int { return strings.Count(h.read("writes"), "a\n") }
	want := count() + int(d/tick)
	h.until("the job goes on writing", func() bool { return count() >= want })
}

// endAndCheck ends the lock. It checks the job's writes, the status of run, and that no processes but the survivors remain.
func (h *holder) endAndCheck(e end, survivors ...int) {
	h.awaitWrites(tick)
	e.cause(h)
	next := h.takeOver()
	h.awaitSilence(next, max(e.overlap, quiet))
	writes := h.lines("writes")
	if late := len(writes) - 1 - slices.Index(writes, "next"); late > 0 && e.overlap == 0 {
		h.t.Fatalf("%d writes after the next holder started", late)
	}
	_ = h.cmd.Process.Signal(syscall.SIGCONT) // only a stopped run needs it, and the watchdog has had to act alone
	if got := h.status(); got != e.status && !strings.HasPrefix(got, e.status+" ") {
		h.t.Errorf("status of run: %s, want %s", got, e.status)
	}
	h.onlyRemain(survivors...)
	if late := h.lastWrite().Sub(next); late > e.overlap {
		h.t.Errorf("a write %v after the next holder started", late)
	}
}

// takeOver waits for the lock, writes "next", and returns the time of the file after that write.
func (h *holder) takeOver() time.Time {
	h.t.Helper()
	next := redis.NewClient(&redis.Options{Addr: h.node.Client, ReadTimeout: 2 * process.Wait, MaxRetries: -1})
	defer func() { _ = next.Close() }()
	if err := next.Do(h.t.Context(), "LOCK.ACQUIRE", h.lock, "next", 60000, "WAIT", process.Wait.Milliseconds()).Err(); err != nil {
		h.t.Fatalf("the next holder got no lock: %v", err)
	}
	check(h.t, appendLine(h.path("writes"), "next"))
	return h.lastWrite()
}

func (h *holder) lastWrite() time.Time {
	info, err := os.Stat(h.path("writes"))
	check(h.t, err)
	return info.ModTime()
}

// awaitSilence waits until the job has not written for a while. It fails if the job writes later than limit after next.
func (h *holder) awaitSilence(next time.Time, limit time.Duration) {
	h.t.Helper()
	h.until("the job stops writing", func() bool {
		last := h.lastWrite()
		if last.Sub(next) > limit {
			h.t.Fatalf("the job still writes %v after the next holder started", limit)
		}
		return time.Since(last) > quiet
	})
}
