package server

import (
	"context"

	"github.com/redfence/redfence/server/replica"
)

// followerBackend is a Backend that can catch up sooner by a write to the log.
type followerBackend interface {
	CatchUpNow(ctx context.Context) error
}

var _ followerBackend = (*replica.Node)(nil)

// catchUpNow is Backend.CatchUp for commands that must not wait for the leader's next entry. It may add one.
func (s *Server) catchUpNow(ctx context.Context) error {
	if b, ok := s.backend.(followerBackend); ok {
		return b.CatchUpNow(ctx)
	}
	return s.backend.CatchUp(ctx)
}

// awaitOwnWrites waits until this node has applied the writes that it has acknowledged to the connection: a follower replies as soon as
// the leader has. Commands that report the node's own copy of the state call it. Operators need those on a node without a quorum, so it
// doesn't wait without a leader, nor longer than ownWritesWaitMax.
func (c *connection) awaitOwnWrites() {
	s := c.server
	if !c.hasWritten {
		return
	}
	if leader, _ := s.backend.Leader(); leader == "" || leader == s.cfg.NodeID {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, ownWritesWaitMax)
	defer cancel()
	c.hasWritten = s.catchUpNow(ctx) != nil
}
