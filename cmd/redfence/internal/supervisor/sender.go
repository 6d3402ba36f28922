package supervisor

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"syscall"
	"time"
)

// sender sends signals to processes, and messages to the user. A reader of the messages that is slow or gone doesn't delay it.
type sender struct {
	told   map[int]bool // the processes that have received the watchdog's last signal
	denied map[int]bool // the processes that this user may not signal

	stderr  io.Writer
	writing sync.WaitGroup
}

func newSender(stderr io.Writer) *sender {
	return &sender{told: map[int]bool{}, denied: map[int]bool{}, stderr: stderr}
}

// tell sends s to processes and records that. After TERM it continues them, since a stopped process would not act on it.
func (d *sender) tell(processes []int, s syscall.Signal) {
	for _, pid := range processes {
		d.told[pid] = true
		d.kill(pid, s)
		if s == syscall.SIGTERM {
			_ = syscall.Kill(pid, syscall.SIGCONT)
		}
	}
}

// kill sends s to a process. It prints a message the first time that this isn't permitted.
func (d *sender) kill(pid int, s syscall.Signal) {
	if err := syscall.Kill(pid, s); err == syscall.EPERM && !d.denied[pid] {
		d.denied[pid] = true
		d.print("can't signal process %d%s, which can outlive the lock: %v", pid, describe(pid), err)
	}
}

// permitted reports whether no signal to a process was refused.
func (d *sender) permitted(pid int) bool { return !d.denied[pid] }

// describeAll returns the PIDs and names of processes for a message.
func describeAll(processes []int) string {
	var all []string
	for _, pid := range processes {
		all = append(all, fmt.Sprintf("%d%s", pid, describe(pid)))
	}
	return strings.Join(all, ", ")
}

func (d *sender) print(format string, args ...any) {
	d.writing.Go(func() { _, _ = fmt.Fprintf(d.stderr, "redfence: "+format+"\n", args...) })
}

// flush waits until the messages are written, at most flushMax.
func (d *sender) flush() {
	written := make(chan struct{})
	go func() {
		d.writing.Wait()
		close(written)
	}()
	select {
	case <-written:
	case <-time.After(flushMax):
	}
}
