package leader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
)

// HandOverTimeout is how long a transfer of leadership usually may take.
const HandOverTimeout = 2 * time.Second

// HandOver transfers leadership to a member, or to the best one if to is empty: see successor. It returns when this node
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
		if err := l.transfer(ctx, to); err != nil && ctx.Err() == nil && leads() && l.Limiter.Allow("leadership transfer failed", HandOverTimeout) {
			l.Log.Info("leadership transfer failed, retrying", "error", err)
		}
		sleep.For(retryWait, ctx.Done())
		if ctx.Err() != nil && leads() {
			return fmt.Errorf("leadership transfer: %w", ctx.Err())
		}
	}
	return nil
}

// transfer tries once to transfer leadership, until ctx ends. Raft takes no renewals meanwhile, so the lease clock is paused: a
// transfer that fails must not end a lease.
func (l *Leader) transfer(ctx context.Context, to string) error {
	successor := l.successor(to)
	if successor == "" {
		return errors.New("no voting member is reachable")
	}
	l.Progress.AskedToLead(successor, l.Raft.LastIndex())
	resume := l.Clock.Pause()
	defer resume()
	done := make(chan error, 1)
	go func() { done <- l.Raft.TransferLeadership(successor) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// successor returns the voter with the highest rank, and among equals the one with most of the log. If only is set, no other voter is
// considered. It returns "" if none answers. Raft itself would also choose one that doesn't, and take no commands until that has failed.
func (l *Leader) successor(only string) (best string) {
	term, bestRank, bestIndex := l.Raft.Term(), 0, uint64(0)
	_, others := l.Raft.Voters()
	for _, node := range others {
		if only != "" && node != only || l.Progress.Successor(term, others, node, l.Heartbeat) == "" {
			continue
		}
		p, _ := l.Progress.Member(node, term)
		if rank := l.ranking.Get(node).Rank(); best == "" || rank > bestRank || rank == bestRank && p.Index > bestIndex {
			best, bestRank, bestIndex = node, rank, p.Index
		}
	}
	return best
}
