//go:build !linux

package supervisor

import (
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// now reads a clock that the caller and the watchdog share.
func now() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts); err != nil {
		panic(err)
	}
	return time.Duration(ts.Nano())
}

func executable() string { return ownPath() }

// setName does nothing: ps shows the first argument.
func setName(string) {}

// adoptOrphans returns an error: orphans go to the system's first process.
func adoptOrphans() error { return errors.New("orphaned processes can be tracked only on Linux") }

// commandAttr gives the command a process group of its own if there is no terminal, and so no job control. The group identifies
// orphans that no poll has seen with their parent.
func commandAttr() *syscall.SysProcAttr {
	terminal, err := os.Open("/dev/tty")
	if err == nil {
		_ = terminal.Close()
	}
	return &syscall.SysProcAttr{Setpgid: err != nil}
}

func checkProcesses() error {
	_, err := processTable()
	return err
}

// processes lists processes by their parents, from the system's table.
type processes struct{ lineage }

// children returns a function that lists the children of a process. The job's orphans count as children of this process.
func (p *processes) children() func(pid int) []int {
	table, err := processTable()
	if err != nil {
		return func(int) []int { return nil }
	}
	children := p.update(table, os.Getpid())
	return func(pid int) []int { return children[pid] }
}

// These properties of a process are read only on Linux.
func ignores(int, syscall.Signal) bool { return false }
func isKilled(int) bool                { return false }
func describe(int) string              { return "" }
