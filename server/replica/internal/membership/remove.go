package membership

import (
	"context"
	"fmt"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/producer"
	"github.com/redfence/redfence/server/replica/internal/readindex"
)

// RemovalError says why a member was not removed.
type RemovalError struct{ reason string }

func (e *RemovalError) Error() string { return e.reason }

// Remove removes a node from the cluster for good; any node may be asked. Until then a node that is lost counts towards the
// majority. It refuses to remove a node that runs, and takes two seconds to make sure of that. The error is a *RemovalError,
// producer.ErrNoLeader, or producer.ErrUnknownOutcome.
func (m *Manager) Remove(ctx context.Context, node string) error {
	return removalError(m.askLeader(ctx, &request{Op: opRemove, Node: node}))
}

// removalError returns the error of Remove for the result of askLeader. Errors of another node arrive as text.
func removalError(a *answer, err error) error {
	switch {
	case a == nil || a.Error == "":
		return err
	case a.Error == producer.ErrUnknownOutcome.Error():
		return producer.ErrUnknownOutcome
	}
	return &RemovalError{a.Error}
}

// remove removes a member, if this node leads.
func (m *Manager) remove(node string) error {
	t := m.Leader.Term()
	if t == nil {
		return readindex.ErrNotLeader
	}
	select {
	case m.changing <- struct{}{}:
		defer func() { <-m.changing }()
	default:
		return &RemovalError{"a node is joining: try again in a moment"}
	}
	if _, isMember := m.Raft.Member(node); !isMember {
		return &RemovalError{fmt.Sprintf("%q is no member of this cluster", node)}
	}
	began := m.Reads.Next()
	if !sleep.For(aliveWithin, t.Ended()) {
		return readindex.ErrNotLeader
	}
	if node == m.Record.Node || m.Reads.HasAnswered(node, began) {
		return &RemovalError{fmt.Sprintf("%s is running: stop it first", node)}
	}
	switch err := m.edit(t, func() error { return m.Raft.RemoveMember(node) }); {
	case consensus.IsNotProposed(err):
		return readindex.ErrNotLeader
	case err != nil:
		return producer.ErrUnknownOutcome
	}
	m.Log.Warn("a member was removed by an operator", "member", node)
	return nil
}
