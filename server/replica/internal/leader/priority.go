package leader

import (
	"errors"
	"math"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/health"
)

// A leader hands over to a voter of a higher priority. Each follower sends its priority in wire.Info, and whether it is unfit to lead;
// health.Ranking decides when one is due. Raft's elections know no priorities.

var (
	errSlowMember = errors.New("its disk or its network is slow")
	errNotDue     = errors.New("it has become unhealthy or has disconnected")
)

// MemberPriority returns the priority that a member has last sent to this node, -1 if it has sent none.
func (l *Leader) MemberPriority(node string) int { return l.ranking.Get(node).Priority }

// NoteLeader records which node leads. Every node does so, since any of them may lead when a former leader is back.
func (l *Leader) NoteLeader(node string) {
	l.ranking.NoteLeader(node, l.Clock.Elapsed(), func(node string) bool {
		_, ok := l.Raft.Member(node)
		return ok || node == l.Node
	})
}

// NoteStall records that a member was replaced as the leader because it committed nothing.
func (l *Leader) NoteStall(node string) { l.ranking.NoteStall(node, l.Clock.Elapsed()) }

// CheckPriorities begins a handover if this node leads and a member of a higher priority is due. It returns at once. The clock calls it
// with each tick.
func (l *Leader) CheckPriorities() {
	t := l.serving.Load()
	if t == nil {
		return
	}
	l.ranking.Observe(l.Clock.Elapsed(), l.Heartbeat, l.Raft.CommitIndex(), func(node string) (uint64, time.Duration) {
		if p, ok := l.Progress.Member(node, t.Number); ok {
			return p.Index, time.Since(p.Answered)
		}
		return 0, math.MaxInt64
	})
	if to := l.preferred(); to != "" && t.yielding.CompareAndSwap(false, true) {
		go func() {
			defer t.yielding.Store(false)
			t.yield(to)
			l.ranking.Update(to, func(s *health.Standing) { s.Steady = false })
		}()
	}
}

// preferred returns the voter that should take over now, "" if there is none.
func (l *Leader) preferred() string {
	_, others := l.Raft.Voters()
	return l.ranking.Due(l.Clock.Elapsed(), l.Priority, others)
}

// yield tries once to hand over to a member of a higher priority. A second attempt at once would delay the commands again.
func (t *Term) yield(to string) {
	l := t.l
	if err := t.checkSuccessor(to); err != nil {
		if !t.HasEnded() && l.Limiter.Allow("preferred member "+to, ratelog.RepeatMax) {
			l.Log.Warn("can't transfer leadership to a member with a higher priority", "member", to, "reason", err)
		}
		return
	}
	if !l.Raft.IsLeaderIn(t.Number) {
		return
	}
	l.Log.Info("transferring leadership to a member with a higher priority", "member", to, "priority", l.MemberPriority(to))
	l.ranking.Ask(to)
	if err := l.transfer(l.Context, to); err != nil && l.Raft.IsLeaderIn(t.Number) {
		l.NoteLeader(l.Node)
		l.Log.Warn("leadership transfer failed", "member", to, "error", err)
	}
}

// checkSuccessor returns an error if a member would serve the cluster worse than this node. Commands go on meanwhile.
func (t *Term) checkSuccessor(to string) error {
	l := t.l
	var served []string
	for _, m := range l.Raft.Members() {
		if m.ID != to && (m.ID == l.Node || l.IsConnected(m.ID, SilenceMax)) {
			served = append(served, m.ID)
		}
	}
	if err := l.Reaches(to, served); err != nil {
		return err
	}
	// The entry shows a slow disk in an idle cluster, too. It is also the last checkpoint: see handOver.
	if _, err := t.Propose(fsm.Entry{Kind: fsm.Batches}); err != nil {
		return err
	}
	for began, committed := time.Now(), l.Raft.CommitIndex(); ; {
		if p, _ := l.Progress.Member(to, t.Number); p.Index >= committed {
			break
		}
		if time.Since(began) > health.SuccessorWriteMax {
			return errSlowMember
		}
		if !sleep.For(retryWait, t.end) {
			return errEnded
		}
	}
	if l.preferred() != to {
		return errNotDue
	}
	return nil
}
