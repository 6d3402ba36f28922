package server

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/errs"
)

// A node that has lost its quorum may stand beside a majority that serves, and its clients must get there. Sentinel clients ask for the
// master again when their connection closes, so the node closes it after the error. Some Cluster clients reconnect to the same node and
// leave only for a redirection, so these get MOVED when they are back.
//
// An unready follower does the same, but only once a command has failed there: with a slow disk it may still serve its holders.

// hasOtherNodes reports whether the client can go to another node. A seat is one master of several, a unix socket has one node, and a
// proxy hides the nodes.
func (c *connection) hasOtherNodes() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.space == fsm.SharedSpace && !c.sentinel && !c.unixSocket && !c.proxied
}

// mustLeave reports whether the client should go to another node now. A pinned client of a proxy gets there by reconnecting.
func (c *connection) mustLeave() bool {
	return (c.hasOtherNodes() || c.relay.pinned.Load()) && (c.server.directory.HasLostQuorum() || c.server.isFailing())
}

// isFailing reports whether a command has failed on this node as an unready follower, and it still is one.
func (s *Server) isFailing() bool {
	if s.failing.Load() && !s.isUnreadyFollower() {
		s.failing.Store(false)
	}
	return s.failing.Load()
}

func (s *Server) isUnreadyFollower() bool {
	leader, _ := s.backend.Leader()
	return leader != s.cfg.NodeID && !s.auth.IsStarting() && s.directory.IsUnready()
}

// noteError ends the connection after its pending replies if the node can't serve, and an error says so. Its ephemeral locks keep
// their leases.
func (c *connection) noteError(v reply.Value) {
	c.server.stats.Errors.Note(v)
	outcome := errs.OutcomeOf(v)
	failed := outcome == errs.Unserved || outcome == errs.Unknown
	if (failed || outcome == errs.Behind) && c.server.isUnreadyFollower() {
		failed = true
		c.server.failing.Store(true)
	}
	// StackExchange.Redis reads a key in its handshake, and would reconnect in a tight loop. watchQuorum closes its connection.
	if failed && c.mustLeave() && !(knowsReplica(c) && c.server.directory.HasLostQuorum()) {
		c.sendAway()
	}
}

// sendAway ends the connection once the requests that were read are answered. It may be called from any goroutine.
func (c *connection) sendAway() {
	c.Close(closing.Unavailable, closing.AfterPipeline)
	c.server.log.WarnLimited("node has no quorum or is not ready, closing client connections so that they fail over")
}

// sendDriversAway closes the connections of drivers that have used the state machine, even idle ones. A driver replaces a closed
// connection before its next command, so a holder's next renewal doesn't fail here first. Other programs may not reconnect, and the
// holder of an ephemeral lock would take the close for the end of its lock: they get the error first.
func (s *Server) sendDriversAway() {
	leader, silent := s.backend.Leader()
	if left := s.directory.QuorumTimeout() - silent; leader == "" && left >= 0 && !s.conns.closed.Load() { // with a long heartbeat timeout
		time.AfterFunc(left+time.Millisecond, s.sendDriversAway)
		return
	}
	for _, c := range s.conns.matching(func(c *connection) bool { return c.driver.closesEarly.Load() && c.mustLeave() }) {
		c.sendAway()
	}
}

// noteDataCommand is called for each command of the state machine.
func (c *connection) noteDataCommand() {
	if early := c.libName != "" && !c.binding.Used; early != c.driver.closesEarly.Load() {
		c.driver.closesEarly.Store(early)
	}
}
