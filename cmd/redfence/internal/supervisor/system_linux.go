package supervisor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redfence/redfence/internal/uptime"
)

// now reads a clock that the caller and the watchdog share.
func now() time.Duration { return uptime.Elapsed() }

// executable returns a path to this program, which stays valid when an upgrade replaces the file during the wait for a lock.
func executable() string {
	const link = "/proc/self/exe"
	if _, err := os.Lstat(link); err != nil {
		return ownPath()
	}
	return link
}

// setName sets the name that ps and pkill see. Without /proc the helper keeps that of the executable.
func setName(name string) { _ = os.WriteFile("/proc/self/comm", []byte(name), 0) }

// adoptOrphans makes this process the parent of each descendant whose own parent exits.
func adoptOrphans() error {
	return os.NewSyscallError("prctl PR_SET_CHILD_SUBREAPER", unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0))
}

// commandAttr makes the kernel kill the command if the watchdog is killed together with the caller.
func commandAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// checkProcesses returns an error if the children of a process can't be listed.
var checkProcesses = sync.OnceValue(func() error {
	self := strconv.Itoa(os.Getpid())
	if shown, err := os.Readlink("/proc/self"); err != nil || shown != self {
		return errors.New("/proc is not mounted for this PID namespace")
	}
	if _, err := os.Stat("/proc/self/task/" + self + "/children"); err != nil {
		return errors.New("the kernel lacks CONFIG_PROC_CHILDREN")
	}
	return nil
})

// processes lists processes by their parents. The kernel has all the state.
type processes struct{}

func (*processes) follow(int) {}

// children returns a function that lists the children of a process.
func (*processes) children() func(pid int) []int { return childrenOf }

func childrenOf(pid int) (all []int) {
	if checkProcesses() != nil {
		return nil
	}
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, file := range lists {
		list, _ := os.ReadFile(file) // the thread may have exited
		for word := range strings.FieldsSeq(string(list)) {
			if child, err := strconv.Atoi(word); err == nil {
				all = append(all, child)
			}
		}
	}
	return all
}

// ignores reports whether a process ignores a signal.
func ignores(pid int, s syscall.Signal) bool { return inMask(statusField(pid, "SigIgn"), s) }

// isKilled reports whether KILL was sent to a process. The signal stays pending until the process is reaped.
func isKilled(pid int) bool { return inMask(statusField(pid, "ShdPnd"), syscall.SIGKILL) }

// describe returns the name of a process for a message, with a leading blank, or "".
func describe(pid int) string {
	if name := statusField(pid, "Name"); name != "" {
		return fmt.Sprintf(" (%q)", name)
	}
	return ""
}

func inMask(hex string, s syscall.Signal) bool {
	mask, err := strconv.ParseUint(hex, 16, 64)
	return err == nil && mask&(1<<(s-1)) != 0
}

// statusField returns a field of /proc/PID/status, or "" if it can't be read.
func statusField(pid int, name string) string {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil || checkProcesses() != nil {
		return ""
	}
	for line := range strings.Lines(string(status)) {
		if value, found := strings.CutPrefix(line, name+":"); found {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
