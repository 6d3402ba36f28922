package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/leader"
)

// ErrSilentNode is the error of a count of subscribers for which a node has not answered, and may still serve its own.
var ErrSilentNode = errors.New("replica: a node does not answer")

// Survey asks all other nodes a question and returns what Config.OnSurvey has answered on each. A node that was out of touch for two
// seconds is left out. For a question of Config.CountsSubscribers, a node is left out only after its SubscriberLease has ended.
// The error is ErrNoLeader, ErrSilentNode, ErrClosed or that of ctx.
func (n *Node) Survey(ctx context.Context, question string) ([]string, error) {
	counts, timeout := n.cfg.CountsSubscribers(question), n.cfg.NoLeaderWait
	if counts {
		timeout += leader.UncountedAfter
	}
	limit, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for began := time.Now(); ; {
		answers, err := n.surveyOnce(limit, question)
		served, _ := n.Leader()
		switch {
		case err == nil:
			return answers, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case n.isClosed():
			return nil, n.closedError()
		case limit.Err() != nil && counts && served != "":
			return nil, ErrSilentNode
		case limit.Err() != nil, n.refusal() != nil, served == "" && time.Since(began) > n.cfg.NoLeaderWait:
			return nil, ErrNoLeader
		}
		sleep.For(retryWait, limit.Done())
	}
}

// surveyOnce sends a question to the present leader.
func (n *Node) surveyOnce(ctx context.Context, question string) ([]string, error) {
	if n.leader.Term() != nil {
		return n.leader.Query(ctx, n.cfg.NodeID, question)
	}
	return n.follower.Query(ctx, question)
}

// ConfirmContact returns nil if counts of subscribers include this node for SubscriberLease from the beginning of the call. It is a
// read: the leader has heard from this node, and a majority has confirmed the leader afterwards. So this leader and all later ones
// measure the node's silence from a later time. The error is ErrNoLeader or ErrClosed.
func (n *Node) ConfirmContact(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.NoLeaderWait)
	defer cancel()
	share := n.replies.Share()
	defer share.Release()
	client := fsm.Client{Node: n.cfg.NodeID, User: fsm.System}
	for {
		if err := n.closedError(); err != nil {
			return err
		}
		if _, err := n.readOnce(ctx, time.Now(), &client, []fsm.Command{{Args: contactRead}}, share); err == nil {
			return nil
		}
		if !sleep.For(retryWait, ctx.Done()) {
			return ErrNoLeader
		}
	}
}

// contactRead is the command of ConfirmContact. Nodes send it as fsm.System, and ignore its answer.
var contactRead = []string{"exists", ""}

// isContactRead returns true for the read of a node's ConfirmContact, which may be answered from a stale state.
func isContactRead(client *fsm.Client, cmds []fsm.Command) bool {
	return client.User == fsm.System && len(cmds) == 1 && slices.Equal(cmds[0].Args, contactRead)
}

// IsAlone returns true if this node is the only member of its cluster. Config.OnEvents may call it.
func (n *Node) IsAlone() bool {
	members := n.raft.Members()
	return len(members) == 1 && members[0].ID == n.cfg.NodeID
}

// EventsDelivered returns the index up to which Config.OnEvents has had the events of every entry behind EventsSkipped.
func (n *Node) EventsDelivered() uint64 { return n.events.Delivered() }

// EventsSkipped returns the index up to which a snapshot has replaced events. Config.OnEvents may call it.
func (n *Node) EventsSkipped() uint64 { return n.events.Skipped() }

// MembersSince returns an index behind all entries that were committed before this node's start, and before the last change of the
// members. It returns false until the node knows one.
func (n *Node) MembersSince() (index uint64, known bool) {
	n.state.View(func(s *fsm.State) { index = s.Membership().Index })
	first := n.firstID.Load()
	return max(index, first), first != 0
}
