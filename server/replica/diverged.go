package replica

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/redfence/redfence/server/replica/internal/hashcheck"
	"github.com/redfence/redfence/server/replica/peers"
)

// Results of a hash check for one member.
const (
	HashEqual       = string(hashcheck.Equal)
	HashDiffers     = string(hashcheck.Differs) // from a quorum's, or from any other if no quorum agrees
	HashHalted      = string(hashcheck.Halted)  // the member has diverged, and doesn't serve
	HashNotCompared = string(hashcheck.NotCompared)
)

// MemberHash is a member's part in a hash check.
type MemberHash struct {
	Node   string
	Hash   string // the digest of StateHash in hex; "" if the member gave none
	Result string // HashEqual, HashDiffers, HashHalted or HashNotCompared
}

// Verify compares the state hashes of all members at one index, which covers all acknowledged writes. Any node may be asked. It takes
// about as long as a snapshot. A mismatch is no error.
func (n *Node) Verify(ctx context.Context) (index uint64, members []MemberHash, err error) {
	if err := n.closedError(); err != nil {
		return 0, nil, err
	}
	if err := n.catchUp(ctx, true, n.members.WithDiskTimeout); err != nil {
		return 0, nil, err
	}
	round, err := n.hashes.Verify(ctx)
	if err != nil {
		return 0, nil, cmp.Or(n.closedError(), err)
	}
	for _, m := range round.Members {
		members = append(members, MemberHash{m.Node, m.Hash, string(m.Verdict)})
	}
	return round.Index, members, nil
}

func (n *Node) newChecker() *hashcheck.Checker {
	return hashcheck.New(hashcheck.Config{
		Version: fmt.Sprint(n.cfg.Version, "/", n.cfg.testVersion), Interval: n.cfg.HashCheckInterval, Self: n.self, Peers: n.peers,
		Raft: n.raft, State: n.state, Leader: n.leader, Counters: &n.counters, Log: n.log, Context: n.context, Spawn: n.spawn,
		Ask:      func(node string, r hashcheck.Request) hashcheck.Answer { return n.members.AskHash(node, r) },
		Diverged: n.haltDiverged,
		WithDiskTimeout: func(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
			return n.members.WithDiskTimeout(ctx, timeout)
		},
	})
}

// haltDiverged halts the node, also for later starts: a leader would truncate its log, which may have the only copy of a grant.
func (n *Node) haltDiverged(why error) {
	if err := n.self.Update(func(id *peers.Identity) { id.Diverged = cmp.Or(id.Diverged, why.Error()) }); err != nil {
		n.fatal(fmt.Errorf("this node has diverged: %w; recording that failed: %w", why, err))
		return
	}
	n.halt(n.divergedError())
	n.hashes.RequestCheck() // so that the other members report it
}

// divergedError returns why this node has diverged and how it rejoins, or nil if it hasn't.
func (n *Node) divergedError() error {
	why := n.self.Get().Diverged
	if why == "" {
		return nil
	}
	return fmt.Errorf("this node has diverged from the cluster: %s. Its data may have the only copy of a grant. If the other nodes have a "+
		"leader, stop this node, move %s aside, and start it with an empty directory and --cluster or --join. If a majority has halted, "+
		"use redfence recover instead. See docs/recovery.md#diverged-replicas",
		why, n.disk.Path(""))
}
