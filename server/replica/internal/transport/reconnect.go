package transport

import (
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// leaderCheck is how often a call that waits for a member checks whether this node still leads.
const leaderCheck = time.Second

// stream is the node's stream layer with connections for raft.
type stream struct {
	raft.StreamLayer
	inflow *atomic.Uint64
}

// dialError is returned if there is no way to a member.
type dialError struct{ error }

func (e *dialError) Unwrap() error { return e.error }

// Dial connects to the member with the id address.
func (s stream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := s.StreamLayer.Dial(address, timeout)
	if err != nil {
		return nil, &dialError{err}
	}
	return &connection{Conn: conn}, nil
}

// connection gives raft's messages time by their size. Raft wants each to be answered within rpcTimeout. A message that a
// slow network doesn't take by then would be sent again and again, and nothing behind it would be committed, while
// heartbeats keep the leader in office.
type connection struct {
	net.Conn
	deadline time.Time // set by raft; for a snapshot it is further away than rpcTimeout
}

// SetDeadline is called before a message is written.
func (c *connection) SetDeadline(t time.Time) error {
	c.deadline = t
	return c.Conn.SetDeadline(t)
}

// Write extends the deadline to rpcTimeout from now after each full buffer.
func (c *connection) Write(b []byte) (n int, err error) {
	n, err = c.Conn.Write(b)
	if err != nil || n < rpcBuffer {
		return n, err
	}
	if at := time.Now().Add(rpcTimeout); at.After(c.deadline) {
		err = c.Conn.SetDeadline(at)
	}
	return n, err
}

// retryIdle repeats a call that failed on an idle connection. After a member has restarted, all connections that raft kept
// to it are broken, and an election can't wait until raft tries again.
func retryIdle(call func() error) error {
	began, noWay := time.Now(), new(dialError)
	err := call()
	for tries := 0; err != nil && tries < idleConnections && !errors.As(err, &noWay) && time.Since(began) < rpcTimeout; tries++ {
		err = call()
	}
	return err
}

// awaitMember waits until a member answers this leader. It returns false if the term ends or the member leaves first.
//
// After a failed call raft waits before it sends entries again, and doubles the pause with each failure, up to ten seconds.
// Heartbeats that get through meanwhile don't shorten it. If another node failed in that pause, there would be no majority.
// So a failed call returns only once the member answers, and raft never counts many failures.
func (t *Transport) awaitMember(id string, term uint64) bool {
	answer := t.Progress.next(id)
	check := time.NewTicker(leaderCheck)
	defer check.Stop()
	for t.Raft.IsLeaderIn(term) && t.isMember(id) {
		select {
		case <-answer:
			return true
		case <-t.Stop:
			return false
		case <-check.C:
		}
	}
	return false
}

func (t *Transport) isMember(id string) bool {
	_, ok := t.Raft.Member(id)
	return ok
}
