package supervisor

import (
	"encoding/gob"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync"
	"syscall"
)

// The names of the helpers in ps. They don't contain "redfence", so that `pkill -9 redfence` leaves the watchdog to kill the job.
const (
	watchdogRole = "lock-watchdog"
	witnessRole  = "lock-witness"

	// helperFlag is the first argument of a helper. Its role and the descriptor of its link follow.
	helperFlag = "--internal-helper"
)

// Main runs a helper and exits, if this process was started as one. Otherwise it returns at once. A program that calls [Run] must call
// Main first.
func Main() {
	if len(os.Args) != 4 || os.Args[1] != helperFlag {
		return
	}
	role := os.Args[2]
	serve := map[string]func(*link){watchdogRole: serveWatchdog, witnessRole: serveWitness}[role]
	fd, err := strconv.Atoi(os.Args[3])
	if serve == nil || err != nil {
		return
	}
	setName(role)
	syscall.CloseOnExec(fd)
	serve(newLink(fd))
	os.Exit(0)
}

// reserveThreads creates all threads that this process will need. The job may use up the limit on processes that it shares with this
// one (ulimit -u, a cgroup's pids.max), and the Go runtime crashes if it can't create a thread. It keeps idle ones.
func reserveThreads() {
	runtime.GOMAXPROCS(1)
	var locked sync.WaitGroup
	locked.Add(spareThreads)
	for range spareThreads {
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
		}()
	}
	locked.Wait()
}

// link is one end of the connection between the caller and a helper. It is safe for concurrent use.
type link struct {
	mu      sync.Mutex // guards encoder
	encoder *gob.Encoder

	socket *os.File
}

func newLink(fd int) *link {
	_ = syscall.SetNonblock(fd, true) // a blocking read would work too, but occupy a thread
	socket := os.NewFile(uintptr(fd), "link")
	return &link{encoder: gob.NewEncoder(socket), socket: socket}
}

// send sends a message. It drops the message if the peer has exited, which the receiving side of the link notices.
func (l *link) send(message any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.encoder.Encode(message)
}

// receive returns the messages of the peer. The channel is closed when the peer has exited. Call it once for a link.
func receive[T any](l *link) <-chan T {
	messages := make(chan T)
	go func() {
		defer close(messages)
		for decoder := gob.NewDecoder(l.socket); ; {
			var message T
			if decoder.Decode(&message) != nil {
				return
			}
			messages <- message
		}
	}()
	return messages
}

// helper is the caller's handle on a helper process.
type helper struct {
	*link
	pid int
}

// spawn starts a helper in the process group of this process.
func spawn(role string) (*helper, error) {
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, fmt.Errorf("can't start %s: %w", role, err)
	}
	// The helper inherits its end under the same number. A fixed number could replace a descriptor that is meant for the command.
	defer func() { _ = syscall.Close(ends[1]) }()
	syscall.CloseOnExec(ends[0])
	h := &helper{link: newLink(ends[0])}
	argv := []string{role, helperFlag, role, strconv.Itoa(ends[1])}
	h.pid, err = syscall.ForkExec(executable(), argv, &syscall.ProcAttr{Env: os.Environ(), Files: standardFiles})
	if err != nil {
		_ = h.socket.Close()
		return nil, fmt.Errorf("can't start %s: %w", role, err)
	}
	return h, nil
}

// wait returns the status of the helper when it has exited, and continues it whenever it is stopped. It also reaps other children, as
// the first process of a container must.
func (h *helper) wait() syscall.WaitStatus {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WUNTRACED, nil)
		switch {
		case err == syscall.EINTR, err == nil && pid != h.pid:
		case err == nil && status.Stopped():
			_ = syscall.Kill(pid, syscall.SIGCONT)
		default:
			return status
		}
	}
}

// stop kills and reaps the helper, unless it was reaped already: its PID may be another process's by now.
func (h *helper) stop() {
	if pid, err := syscall.Wait4(h.pid, nil, syscall.WNOHANG, nil); pid == 0 && err == nil {
		_ = syscall.Kill(h.pid, syscall.SIGKILL)
		h.wait()
	}
	_ = h.socket.Close()
}
