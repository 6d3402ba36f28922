package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// lifetime is when a node ends, and what must end before.
type lifetime struct {
	started time.Time
	stop    chan struct{}   // closed when Close begins
	context context.Context // ends then
	cancel  context.CancelFunc
	running *tasks // for which Close waits

	closing sync.Once
	failing sync.Once
	failed  atomic.Pointer[error]       // why the node can't serve
	halted  atomic.Pointer[HaltedError] // likewise, if its process goes on
}

func newLifetime() lifetime {
	ctx, cancel := context.WithCancel(context.Background())
	return lifetime{started: time.Now(), stop: make(chan struct{}), context: ctx, cancel: cancel, running: newTasks()}
}

// spawn starts a goroutine for which Close waits, or does nothing if Close has finished waiting. Any goroutine may call it.
func (l *lifetime) spawn(f func()) {
	if !l.running.add() {
		return
	}
	go func() {
		defer l.running.done()
		f()
	}()
}

func (l *lifetime) end() {
	close(l.stop)
	l.cancel()
}

// isClosed returns true if the node has begun to close or can't serve.
func (l *lifetime) isClosed() bool { return isDone(l.stop) || l.failed.Load() != nil }

// isDone returns true if c is closed.
func isDone(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// closedError returns the error for a command if the node doesn't serve any more, else nil.
func (l *lifetime) closedError() error {
	if halted := l.halted.Load(); halted != nil {
		return halted
	}
	if l.isClosed() {
		return ErrClosed
	}
	return nil
}

// HaltedError says why a node serves no commands though its process runs. Nothing was executed. It is an ErrClosed.
type HaltedError struct{ why error }

func (e *HaltedError) Error() string { return "not executed: " + e.why.Error() }

func (e *HaltedError) Unwrap() error { return e.why }

// Is returns true for ErrClosed, since no later command will succeed either.
func (e *HaltedError) Is(target error) bool { return target == ErrClosed }

// halt ends this node's part in any cluster and its service. The process goes on, to give the reason in its log, at /readyz and to
// each client.
func (n *Node) halt(why error) {
	n.reads.Close() // first: once the node is halted, no read may be answered
	if !n.halted.CompareAndSwap(nil, &HaltedError{why}) {
		return
	}
	n.failed.CompareAndSwap(nil, &why)
	n.log.Error("node halted, rejecting all commands", "reason", why)
	n.spawn(func() { // raft may be the caller
		if t := n.leader.Term(); t != nil {
			t.End()
			n.leader.Stop(t)
		}
		_ = n.raft.Shutdown()
		n.follower.Follow("")
		n.producer.Close()
		n.cfg.OnCutOff()
	})
}

// fatal logs the first error and passes it to Config.Fatal. If that doesn't return, as in a process that ends, no call of fatal
// returns, and the goroutines that have met an error do nothing more.
func (n *Node) fatal(err error) {
	if isDone(n.stop) && n.failed.Load() == nil {
		return // Close closes the files while goroutines may still write
	}
	n.failing.Do(func() {
		n.failed.Store(&err)
		n.log.Error("fatal error, stopping the node", "error", err)
		if n.cfg.Fatal != nil {
			n.cfg.Fatal(err)
		}
	})
}

// isHalted returns true once the node serves no commands but its process runs.
func (l *lifetime) isHalted() bool { return l.halted.Load() != nil }
