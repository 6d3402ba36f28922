package server

import "context"

// awaitOwnWrites waits until this node has applied the writes that it has acknowledged to the connection: a follower replies as soon as
// the leader has. Commands that report the node's own copy of the state call it. Operators need those on a node without a quorum, so it
// doesn't wait without a leader, nor longer than ownWritesWaitMax.
func (c *session) awaitOwnWrites() {
	s := c.server
	if !c.hasWritten {
		return
	}
	if leader, _ := s.backend.Leader(); leader == "" || leader == s.cfg.NodeID {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, ownWritesWaitMax)
	defer cancel()
	c.hasWritten = s.backend.CatchUp(ctx) != nil
}
