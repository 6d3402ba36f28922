package leader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redfence/redfence/fsm"
)

// HandOverTimeout is how long a transfer of leadership usually may take.
const HandOverTimeout = 2 * time.Second

// HandOver transfers leadership to a member, or to the one that has most of the log if to is empty. It returns when this node
// no longer leads, or with the error of ctx. It does nothing if this node doesn't lead or is the only voter.
func (l *Leader) HandOver(ctx context.Context, to string) error {
	return l.handOver(ctx, to, l.Raft.IsLeader)
}

// Resign is HandOver to any member for one term: if this node is elected again meanwhile, it stays the leader. Otherwise it and a
// successor that hands over too would pass leadership back and forth.
func (l *Leader) Resign(ctx context.Context, term uint64) error {
	return l.handOver(ctx, "", func() bool { return l.Raft.IsLeaderIn(term) })
}

// handOver tries to transfer leadership while leads returns true.
func (l *Leader) handOver(ctx context.Context, to string, leads func() bool) error {
	if !leads() {
		return nil
	}
	if _, others := l.Raft.Voters(); len(others) == 0 {
		return nil
	}
	if _, leases := l.State.Deadline(); leases {
		// One last checkpoint, so that the next leader's clock begins where this one's ends.
		if t := l.serving.Load(); t != nil {
			if _, err := t.Propose(fsm.Entry{Kind: fsm.Batches}); err != nil && !IsEnded(err) && leads() {
				return err
			}
		}
	}
	for leads() {
		done := make(chan error, 1)
		go func() { done <- l.transfer(to) }()
		select {
		case err := <-done:
			if err != nil && leads() && l.Limiter.Allow("handover failed", HandOverTimeout) {
				l.Log.Info("handover failed, trying again", "error", err)
			}
		case <-ctx.Done():
			return fmt.Errorf("handover: %w", ctx.Err())
		}
		select {
		case <-time.After(retryWait):
		case <-ctx.Done():
		}
		if ctx.Err() != nil && leads() {
			return fmt.Errorf("handover: %w", ctx.Err())
		}
	}
	return nil
}

// transfer tries once to transfer leadership. Raft itself would also choose a member that doesn't answer, and take no commands
// until that has failed.
func (l *Leader) transfer(to string) error {
	_, others := l.Raft.Voters()
	successor := l.Progress.Successor(l.Raft.Term(), others, to, l.Heartbeat)
	if successor == "" {
		return errors.New("nobody answers")
	}
	l.Progress.AskedToLead(successor, l.Raft.LastIndex())
	return l.Raft.TransferLeadership(successor)
}
