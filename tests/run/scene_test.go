//go:build linux

package run

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"golang.org/x/sys/unix"

	"github.com/redfence/redfence/tests/internal/process"
)

// scene is the directory, the lock and the processes of one case.
type scene struct {
	*rig
	t    *testing.T
	dir  string
	lock string // name of the lock
	env  []string
}

func (r *rig) newScene(t *testing.T) *scene {
	t.Helper()
	s := &scene{rig: r, t: t, dir: publicDir(t, 0o777)}
	s.lock = filepath.Base(s.dir)
	s.env = []string{
		s.marker(), "LOCK=" + s.lock, "BIN=" + r.bin, "PATH=" + r.bin + ":" + os.Getenv("PATH"), "HOME=" + s.dir, "LC_ALL=C", "TERM=dumb",
		"REDFENCE_ADDR=" + r.node.Client,
	}
	for _, name := range []string{"seen", "writes", "stderr"} {
		s.write(name, "")
	}
	t.Cleanup(s.close)
	return s
}

// marker is the variable by which the processes of the scene are found, whatever their parents and sessions are.
func (s *scene) marker() string { return "SCENE=" + s.dir }

func (s *scene) close() {
	if s.t.Failed() {
		s.t.Logf("seen: %q\nstderr: %q\nprocesses: %q", s.lines("seen"), s.read("stderr"), s.commands())
	}
	process.Until(s.t, "the processes of the case are killed", func() bool {
		pids := s.processes()
		for _, pid := range pids {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited
		}
		return len(pids) == 0
	})
}

// processes returns the IDs of the scene's processes. Zombies have no environment and are left out.
func (s *scene) processes() []int {
	entries, err := os.ReadDir("/proc")
	check(s.t, err)
	var pids []int
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil && bytes.Contains(procFile(pid, "environ"), []byte(s.marker()+"\x00")) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// named returns the ID of the scene's process with that name.
func (s *scene) named(name string) int {
	s.t.Helper()
	pids := s.processes()
	i := slices.IndexFunc(pids, func(pid int) bool { return string(procFile(pid, "comm")) == name+"\n" })
	if i < 0 {
		s.t.Fatal("no process is named " + name)
	}
	return pids[i]
}

// commands returns the command lines of the scene's processes.
func (s *scene) commands() []string {
	var commands []string
	for _, pid := range s.processes() {
		commands = append(commands, strings.TrimSpace(strings.ReplaceAll(string(procFile(pid, "cmdline")), "\x00", " ")))
	}
	return commands
}

// procFile returns a file of a process, or nil if the process is gone.
func procFile(pid int, name string) []byte {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	return b
}

// state returns the letter of a process's state, and Z if the process is gone.
func state(pid int) byte {
	stat := procFile(pid, "stat")
	if i := bytes.LastIndex(stat, []byte(") ")); i >= 0 {
		return stat[i+2]
	}
	return 'Z'
}

func (s *scene) path(name string) string { return filepath.Join(s.dir, name) }

// write creates a file that every user can write.
func (s *scene) write(name, text string) {
	s.t.Helper()
	check(s.t, os.WriteFile(s.path(name), []byte(text), 0o666))
	check(s.t, os.Chmod(s.path(name), 0o666))
}

// read returns a file of the scene, or "" if it doesn't exist.
func (s *scene) read(name string) string {
	b, _ := os.ReadFile(s.path(name))
	return string(b)
}

// lines returns the complete lines of a file.
func (s *scene) lines(name string) []string {
	lines := strings.Split(s.read(name), "\n")
	return lines[:len(lines)-1]
}

// note adds a line to the observation.
func (s *scene) note(line string) { check(s.t, appendLine(s.path("seen"), line)) }

func (s *scene) until(what string, cond func() bool) {
	s.t.Helper()
	process.Until(s.t, what, cond)
}

// pid waits until a program has created NAME.pid, and returns its ID.
func (s *scene) pid(name string) int {
	s.t.Helper()
	s.until(name+" has started", func() bool { return len(s.lines(name+".pid")) > 0 })
	pid, err := strconv.Atoi(s.lines(name + ".pid")[0])
	check(s.t, err)
	return pid
}

// finish makes a probe exit, and waits for that.
func (s *scene) finish(name string) {
	s.t.Helper()
	pid := s.pid(name)
	s.write(name+".end", "")
	s.until(name+" has exited", func() bool { return state(pid) == 'Z' })
}

// onlyRemain waits until the scene has no processes but the given ones.
func (s *scene) onlyRemain(pids ...int) {
	s.t.Helper()
	var listed time.Time
	s.until("no other process remains", func() bool {
		if time.Since(listed) < 200*time.Millisecond { // a listing is expensive
			return false
		}
		listed = time.Now()
		return slices.Equal(s.processes(), pids)
	})
}

// held reports whether the node has the scene's lock.
func (s *scene) held() bool {
	s.t.Helper()
	n, err := s.redis.Exists(s.t.Context(), s.lock).Result()
	check(s.t, err)
	return n == 1
}

// shell is a script that leads a session of its own.
type shell struct {
	*scene
	cmd      *exec.Cmd
	exited   chan struct{}
	terminal *os.File // the master side, if the session has a terminal
}

// newShell prepares a script for bash. Its output goes to the files seen and stderr. The tests may have inherited ignored signals, as in
// the background of a script, so env resets them.
func (s *scene) newShell(script string) *shell {
	s.t.Helper()
	cmd := exec.Command("env", "--default-signal", "bash", "--norc", "-c", "ulimit -c 0\n"+script)
	cmd.Dir, cmd.Env = s.dir, s.env
	cmd.Stdout, cmd.Stderr = s.open("seen"), s.open("stderr")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return &shell{scene: s, cmd: cmd, exited: make(chan struct{})}
}

func (s *scene) open(name string) *os.File {
	s.t.Helper()
	f, err := os.OpenFile(s.path(name), os.O_WRONLY|os.O_APPEND, 0)
	check(s.t, err)
	s.t.Cleanup(func() { _ = f.Close() })
	return f
}

func (sh *shell) start() *shell {
	sh.t.Helper()
	check(sh.t, sh.cmd.Start())
	go func() {
		defer close(sh.exited)
		_ = sh.cmd.Wait() // status returns the result
	}()
	return sh
}

// startAtTerminal starts the script with a pseudo-terminal as its controlling terminal and descriptors 0 to 2.
func (sh *shell) startAtTerminal() {
	sh.t.Helper()
	master, tty, err := pty.Open()
	check(sh.t, err)
	defer func() { _ = tty.Close() }()
	sh.t.Cleanup(func() {
		defer func() { _ = master.Close() }()
		if fd := int(master.Fd()); sh.t.Failed() && unix.SetNonblock(fd, true) == nil {
			screen := make([]byte, 4096)
			n, _ := unix.Read(fd, screen)
			sh.t.Logf("terminal: %q", screen[:max(n, 0)])
		}
	})
	sh.terminal = master
	sh.cmd.Stdin, sh.cmd.Stdout, sh.cmd.Stderr = tty, tty, tty
	sh.cmd.SysProcAttr.Setctty = true
	sh.start()
}

// signal sends a signal to the script's process, which is the wrapper after an exec.
func (sh *shell) signal(sig syscall.Signal) { check(sh.t, sh.cmd.Process.Signal(sig)) }

func (sh *shell) signalGroup(sig syscall.Signal) { check(sh.t, syscall.Kill(-sh.cmd.Process.Pid, sig)) }

// status waits for the script, and returns "exit N" or "killed by SIGNAL".
func (sh *shell) status() string {
	sh.t.Helper()
	select {
	case <-sh.exited:
	case <-time.After(process.Wait):
		sh.t.Fatalf("the script did not exit within %v", process.Wait)
	}
	status := sh.cmd.ProcessState.Sys().(syscall.WaitStatus)
	if status.Signaled() {
		return "killed by " + signalName(status.Signal())
	}
	return fmt.Sprint("exit ", status.ExitStatus())
}

func (sh *shell) wantStatus(want string) {
	sh.t.Helper()
	if got := sh.status(); got != want {
		sh.t.Errorf("status: %s, want %s", got, want)
	}
}
