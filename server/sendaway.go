package server

import (
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/internal/errs"
)

// A node that has lost its quorum may stand beside a majority that serves, and its clients must get there. Sentinel clients ask for the
// master again when their connection closes, so the node closes it after the error. Some Cluster clients reconnect to the same node and
// leave only for a redirection, so these get MOVED when they are back.
//
// An unready follower does the same, but only once a command has failed there: with a slow disk it may still serve its holders.

// departure says how a connection ends if its node loses its quorum.
type departure struct {
	returned    bool        // the client connected while mustLeave was true, and it has been since
	closesEarly atomic.Bool // see sendDriversAway
}

// hasOtherNodes reports whether the client can go to another node. A seat is one master of several, and a unix socket has one node.
func (c *connection) hasOtherNodes() bool {
	return c.space == fsm.SharedSpace && !c.sentinel && !c.unixSocket
}

// mustLeave reports whether the client should go to another node now.
func (c *connection) mustLeave() bool {
	return c.hasOtherNodes() && (c.server.directory.HasLostQuorum() || c.server.isFailing())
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
	return leader != s.cfg.NodeID && !s.isStarting() && s.directory.IsUnready()
}

// noteError ends the connection after its pending replies if the node can't serve, and an error says so. Its ephemeral locks keep
// their leases.
func (c *connection) noteError(v reply.Value) {
	c.server.stats.words.note(v)
	failed := strings.HasPrefix(v.Str, "CLUSTERDOWN ") || v.Str == fsm.ErrUnknownOutcome.Str
	if (failed || v.Str == errs.Loading.Str) && c.server.isUnreadyFollower() {
		failed = true
		c.server.failing.Store(true)
	}
	if failed && c.mustLeave() {
		c.sendAway()
	}
}

// sendAway ends the connection once the requests that were read are answered. It may be called from any goroutine.
func (c *connection) sendAway() {
	c.dropped.Store(true)
	c.conn.Interrupt()
	c.server.log.WarnLimited("this node has no quorum or is not ready: it closes the connections of clients, so that they find another node")
}

// sendDriversAway closes the connections of drivers that have used the state machine, even idle ones. A driver replaces a closed
// connection before its next command, so a holder's next renewal doesn't fail here first. Other programs may not reconnect, and the
// holder of an ephemeral lock would take the close for the end of its lock: they get the error first.
func (s *Server) sendDriversAway() {
	leader, silent := s.backend.Leader()
	if left := s.directory.QuorumTimeout() - silent; leader == "" && left >= 0 && !s.closing.Load() { // with a long heartbeat timeout
		time.AfterFunc(left+time.Millisecond, s.sendDriversAway)
		return
	}
	for _, c := range s.allConnections() {
		if c.closesEarly.Load() && c.mustLeave() {
			c.sendAway()
		}
	}
}

// noteDataCommand is called for each command of the state machine.
func (c *connection) noteDataCommand() {
	if early := c.libName != "" && !c.bound; early != c.closesEarly.Load() {
		c.closesEarly.Store(early)
	}
}

// redirection returns MOVED for a command of a Cluster client that has come back to a node that can't serve, and false for all others.
func (c *connection) redirection(spec *fsm.Spec, args []string) (reply.Value, bool) {
	if !c.returned || !c.authenticated || spec.Where != fsm.Machine || c.tx.open || !redlockcompat.LeavesOnlyIfMoved(c.libName) || !c.answersCluster() {
		return reply.Value{}, false
	}
	if c.returned = c.mustLeave(); !c.returned {
		return reply.Value{}, false
	}
	v := c.view()
	to, ok := v.Address(v.Master, c.tls)
	if !ok || v.Master == v.Self {
		return reply.Value{}, false
	}
	c.sendAway()
	slot := 0 // for a command without a key, such as the SCRIPT LOAD before a holder's first renewal
	if keys, _ := spec.Keys(args); len(keys) > 0 {
		slot = fsm.Slot(keys[0])
	}
	why := "has no leader"
	if v.Serves {
		why = "is not ready"
	}
	// A connection doesn't show the mode of its driver. These ignore the words behind the address, and show them to users of other modes.
	return reply.Err("MOVED " + strconv.Itoa(slot) + " " + to.String() + " (this node " + why + ": not executed)"), true
}
