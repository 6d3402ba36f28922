//go:build linux

package run

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
)

// TestDaemonKeepsTheLock checks that the lock is held from the command's exit until that of the daemon that it left, with
// --include-daemons.
func TestDaemonKeepsTheLock(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	c := newCases(t, 4)
	defer c.wait()
	const run = `exec redfence run $LOCK --include-daemons `
	expect := func(sh *shell, end func(*shell), status string) {
		daemon := sh.pid("daemon")
		sh.until("run waits or releases", func() bool { return strings.Contains(sh.read("stderr"), "the lock is held until") || !sh.held() })
		if !sh.held() {
			sh.t.Fatal("the lock was released while the daemon runs")
		}
		if name := fmt.Sprintf(`%d ("probe")`, daemon); !strings.Contains(sh.read("stderr"), name) {
			sh.t.Errorf("run did not name the daemon %s", name)
		}
		end(sh)
		sh.wantStatus(status)
		sh.onlyRemain()
		if sh.held() {
			sh.t.Error("the lock was not released")
		}
	}
	exit := func(sh *shell) { sh.finish("daemon") }
	for name, end := range map[string]func(*shell){
		"exit":   exit,
		"TERM":   func(sh *shell) { sh.signal(syscall.SIGTERM) },
		"hangup": func(sh *shell) { sh.signalGroup(syscall.SIGHUP) },
		"Ctrl-C": func(sh *shell) { sh.signalGroup(syscall.SIGINT) },
	} {
		c.run(name, func(t *testing.T, _ func()) {
			sh := r.newScene(t).newShell(run + `-- sh -c 'setsid -f probe daemon; exit 3'`).start()
			expect(sh, end, "exit 3")
		})
	}
	c.run("included after status 0", func(t *testing.T, _ func()) {
		expect(r.newScene(t).newShell(run+`-- setsid -f probe daemon`).start(), exit, "exit 0")
	})
}

// TestFailureEndsDaemons checks that the daemons of a command that fails get TERM, and KILL if they stay, and that the lock is then released.
func TestFailureEndsDaemons(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	c := newCases(t, 4)
	defer c.wait()
	const run = `exec redfence run $LOCK --ttl 10m `
	expect := func(sh *shell, status, seen string) {
		name := fmt.Sprintf(`its daemons are terminated: %d ("probe")`, sh.pid("daemon"))
		sh.wantStatus(status)
		sh.onlyRemain()
		if sh.held() || strings.TrimSpace(sh.read("seen")) != seen || !strings.Contains(sh.read("stderr"), name) {
			sh.t.Errorf("want a free lock, %q from the daemon, and %q on stderr", seen, name)
		}
	}
	// The command fails once the daemon has set up its signals.
	const fail = `until [ -s daemon.pid ]; do sleep 0.05; done; exit 3`
	c.run("TERM", func(t *testing.T, _ func()) {
		expect(r.newScene(t).newShell(run+`--grace 4m -- sh -c 'setsid -f probe daemon TERM once; `+fail+`'`).start(), "exit 3", "daemon got TERM")
	})
	c.run("KILL", func(t *testing.T, _ func()) {
		expect(r.newScene(t).newShell(run+`--grace 2s -- sh -c 'setsid -f probe daemon TERM; `+fail+`'`).start(), "exit 3", "daemon got TERM")
	})
	c.run("the rest of the job stays", func(t *testing.T, _ func()) {
		sh := r.newScene(t).newShell(run + `-- sh -c 'setsid -f probe daemon TERM once; probe rest TERM & ` + fail + `'`).start()
		sh.until("run waits", func() bool {
			return strings.Contains(sh.read("stderr"), "the lock is held until") && sh.read("seen") != ""
		})
		if !sh.held() {
			t.Error("the lock has ended before the job")
		}
		sh.finish("rest")
		expect(sh, "exit 3", "daemon got TERM")
	})
	c.run("the rest of the job waits for it", func(t *testing.T, _ func()) {
		expect(r.newScene(t).newShell(run+`--grace 2s -- sh -c 'setsid -f probe daemon TERM | cat & `+fail+`'`).start(), "exit 3", "daemon got TERM")
	})
	c.run("command killed", func(t *testing.T, _ func()) {
		sh := r.newScene(t).newShell(run + `-- sh -c 'setsid -f probe daemon; exec writer a'`).start()
		(&holder{shell: sh}).awaitWrites(time.Second) // run has recognized the daemon by then
		check(t, syscall.Kill(sh.pid("a"), syscall.SIGKILL))
		expect(sh, "exit 137", "")
	})
	c.run("timeout around su", func(t *testing.T, _ func()) {
		needRoot(t)
		testenv.Program(t, "su")
		sh := r.newScene(t).newShell(run + `-- timeout 1h su -s /bin/sh nobody -c "$BIN/probe daemon; :"`).start()
		sh.pid("daemon")
		check(t, syscall.Kill(sh.named("timeout"), syscall.SIGALRM)) // its time is over
		expect(sh, "exit 124", "")
	})
}

// TestDaemonAfterTerm checks that the status of a command that gets TERM decides about its daemon.
func TestDaemonAfterTerm(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	terminate := func(rest string) (*holder, int) {
		h := r.newScene(t).hold(end{flags: lasting, obeysTerm: true}, "", `sh -c 'setsid -f probe daemon TERM once; `+rest+`'`)
		daemon := h.pid("daemon")
		h.awaitWrites(time.Second) // run has recognized the daemon by then
		h.signal(syscall.SIGTERM)
		return h, daemon
	}

	h, daemon := terminate("exec writer a")
	h.wantStatus("exit 0")
	h.onlyRemain(daemon)

	h, daemon = terminate("writer a; :")
	h.wantStatus("exit 143")
	h.onlyRemain()
	if want := fmt.Sprintf(`its daemons are terminated: %d ("probe")`, daemon); !strings.Contains(h.read("stderr"), want) {
		t.Errorf("stderr lacks %q", want)
	}
}

// TestIncludeDaemonsNeedsProc runs in a PID namespace without its own /proc, where descendants can't be listed.
func TestIncludeDaemonsNeedsProc(t *testing.T) {
	t.Parallel()
	if exec.Command("unshare", "--pid", "--fork", "true").Run() != nil {
		testenv.Missing(t, "root and unshare, to create a PID namespace")
	}
	s := newRig(t).newScene(t)
	s.newShell(`unshare --pid --fork redfence run $LOCK --include-daemons --at-least 10m -- echo started`).start().wantStatus("exit 2")
	if !strings.Contains(s.read("stderr"), "/proc is not mounted") || s.read("seen") != "" || s.held() {
		t.Error("want a message about /proc, no job and no lock")
	}
}
