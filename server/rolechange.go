package server

import (
	"time"

	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/topology"
)

// StackExchange.Redis asks a node for its role when it connects, and then once a minute. So a node closes its connections when the role
// changes, as Redis Sentinel does with the servers that it reconfigures. The former master closes them first: if version 2.8.58 sees two
// masters at once, it doesn't use one of them again while that is a master.

// Values of connection.knownRole.
const (
	noKnownRole = iota // the driver has not asked, or doesn't keep the answer
	knownAsMaster
	knownAsReplica
)

// noteRole records the role that the connection is told.
func (c *connection) noteRole(r topology.Replication) {
	switch {
	case !c.asksSettings && !redlockcompat.RemembersRoles(c.libName):
	case r.IsReplica:
		c.knownRole.Store(knownAsReplica)
	default:
		c.knownRole.Store(knownAsMaster)
	}
}

// watchRole closes the connections that know an outdated role of this node, until the server shuts down.
func (s *Server) watchRole() {
	poll := time.NewTicker(rolePoll)
	defer poll.Stop()
	var promoted time.Time // when this node began to lead; zero once the connections are closed
	for last := ""; ; {
		select {
		case <-s.ctx.Done():
			return
		case <-poll.C:
		}
		leader, _ := s.backend.Leader()
		switch {
		case leader != last && leader == s.cfg.NodeID:
			promoted = time.Now()
		case leader != last:
			promoted = time.Time{}
			s.closeKnownAs(knownAsMaster)
		case !promoted.IsZero() && time.Since(promoted) >= promotionDelay:
			promoted = time.Time{}
			s.closeKnownAs(knownAsReplica)
		}
		last = leader
	}
}

// closeKnownAs ends the connections that know a role, once the requests that were read are answered. Their ephemeral locks keep their leases.
func (s *Server) closeKnownAs(role int32) {
	for _, c := range s.allConnections() {
		if c.knownRole.Load() == role {
			c.dropped.Store(true)
			c.conn.Interrupt()
		}
	}
}
