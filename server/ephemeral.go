package server

import (
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
)

// disconnects ends the ephemeral locks of connections that have closed. While there is no leader it tries again: meanwhile the leases
// may end by themselves.
type disconnects struct {
	mu      sync.Mutex
	closed  []uint64 // ids of connections, the oldest first
	running bool     // a goroutine ends their locks
}

// bindLock adds the id of the connection to a command that takes an ephemeral lock.
func (c *connection) bindLock(args []string) []string {
	if c.binding == 0 {
		c.binding = rand.Uint64() | 1 // no other connection to any node has it
	}
	args, bound := fsm.BindLock(args, c.binding)
	c.bound = c.bound || bound
	return args
}

// ephemeralBackend is a Backend that knows which connections hold ephemeral locks.
type ephemeralBackend interface {
	// HoldsEphemeral reports whether a connection holds an ephemeral lock or session, as far as the node has applied the log.
	HoldsEphemeral(connection uint64) bool
}

var _ ephemeralBackend = (*replica.Node)(nil)

// mayHoldEphemeral returns false only if it is certain that the connection holds no ephemeral lock or session. A follower answers
// a grant before it applies it, so it catches up first.
func (c *connection) mayHoldEphemeral() bool {
	if !c.bound {
		return false
	}
	b, ok := c.server.backend.(ephemeralBackend)
	return !ok || b.HoldsEphemeral(c.binding) || c.server.catchUp() != nil || b.HoldsEphemeral(c.binding)
}

// endEphemeral ends the ephemeral locks of the connection, soon. It does nothing if the node shuts down, has dropped the connection or
// has lost its quorum, for which a driver or a load balancer closes it: the client is still there, and may take the locks over to another
// connection before their leases end.
func (c *connection) endEphemeral() {
	if c.bound && !c.server.closing.Load() && !c.dropped.Load() && !c.server.directory.HasLostQuorum() {
		c.server.disconnected(c.binding)
	}
	c.binding, c.bound = 0, false
}

func (s *Server) disconnected(id uint64) {
	d := &s.disconnects
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed = append(d.closed, id); len(d.closed) > DisconnectsMax {
		d.closed = d.closed[1:]
	}
	if !d.running {
		d.running = true
		go s.endDisconnected()
	}
}

// next returns the connections whose locks are to be ended next, at most DisconnectsTogether.
func (d *disconnects) next() []uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := min(len(d.closed), DisconnectsTogether)
	ids := d.closed[:n:n]
	if d.closed = d.closed[n:]; n == 0 {
		d.closed, d.running = nil, false
	}
	return ids
}

// endDisconnected runs until no connection is left whose locks are to be ended, or the node ends.
func (s *Server) endDisconnected() {
	for ids := s.disconnects.next(); len(ids) > 0; ids = s.disconnects.next() {
		for !s.endLocksOf(ids) {
			select {
			case <-time.After(DisconnectPause):
			case <-s.ctx.Done():
				return
			}
		}
	}
}

// endLocksOf ends the locks of some connections. It may be repeated, and returns false if it must be.
func (s *Server) endLocksOf(ids []uint64) bool {
	cmds := make([]fsm.Command, len(ids))
	for i, id := range ids {
		cmds[i].Args = []string{"_disconnect", strconv.FormatUint(id, 10)}
	}
	answers, err := s.backend.Do(s.ctx, fsm.Client{Node: s.cfg.NodeID, User: fsm.System}, cmds)
	if err != nil {
		return false
	}
	for i := range answers {
		if answers[i].Value.Int > 0 || answers[i].Value.Str == fsm.ErrDeferred.Str {
			return false
		}
	}
	return true
}
