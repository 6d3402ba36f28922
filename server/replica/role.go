package replica

import (
	"context"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/leader"
)

// followRole begins and ends terms, and follows the leader, as raft says, until the node closes.
func (n *Node) followRole() {
	leading, cancel := n.raft.Changes(n.roleDue.Notify)
	defer cancel()
	var current *leader.Term
	for {
		select {
		case <-n.stop:
			if current != nil {
				current.End()
			}
			return
		case <-leading:
		case <-n.roleDue:
		}
		current = n.updateRole(current)
		if s := n.assess(health.Event{}); s.ServedBy == s.Leader { // a leader may serve this node while raft still writes its term
			n.transport.MeasureLeader()
		}
	}
}

// updateRole brings this node into the role that raft has. It returns the present term, nil if this node doesn't lead.
func (n *Node) updateRole(current *leader.Term) *leader.Term {
	leads, number := n.raft.IsLeader(), n.raft.Term()
	if current != nil && (!leads || current.Number != number) {
		current.End()
		n.leader.Stop(current)
		current = nil
	}
	if !leads {
		if other := n.raft.NewestLeader(); other != "" && other != n.cfg.NodeID {
			n.leader.NoteLeader(other)
			n.follower.Follow(other)
		}
		return nil
	}
	n.follower.Follow("")
	if current == nil {
		n.leader.NoteLeader(n.cfg.NodeID)
		current = n.leader.NewTerm(number)
		n.spawn(current.Run)
		n.assess(health.Event{Elected: true})
	}
	return current
}

// endTerm acts on the end of a term before raft does, which may be waiting for the disk.
func (n *Node) endTerm(term uint64, successor string) {
	n.raft.EndTerm(term, successor, n.watchdog.AppendTime())
	n.roleDue.Notify()
}

// candidate returns this node's id while it is a candidate, else "".
func (n *Node) candidate() string {
	if n.raft.Role() == RoleCandidate {
		return n.cfg.NodeID
	}
	return ""
}

// noteElection returns a function that tells the operator why this node has begun an early election.
func (n *Node) noteElection(why string) func(leader string, term uint64) {
	return func(leader string, term uint64) {
		n.counters.EarlyElections.Add(1)
		n.log.Warn(why+", starting an election", "leader", leader, "term", term)
	}
}

// noteServed is called when a leader begins to serve this node, also if that is this node.
func (n *Node) noteServed() {
	n.served.Store(true)
	n.idDue.Notify()
	n.roleDue.Notify()
	n.spawn(n.cfg.OnLeader)
}

// beginTerm is called when a term begins to serve.
func (n *Node) beginTerm(t *leader.Term) {
	n.reads.Open(t.Number)
	n.noteServed()
	n.spawn(func() { n.members.Reconcile(t) })
	n.spawn(func() { n.members.LogSilentMembers(t) })
}

// openProducers gives the producer an id whenever it has none, for an epoch that this disk has never used.
func (n *Node) openProducers() {
	for {
		var retry <-chan time.Time
		if !n.producer.HasID() && !n.openProducer() && n.servedBy() != "" { // without a leader, the next one notifies idDue
			retry = time.After(openRetryWait)
		}
		select {
		case <-n.stop:
			return
		case <-n.idDue:
		case <-retry:
		}
	}
}

func (n *Node) openProducer() bool {
	if n.servedBy() == "" {
		return false
	}
	epoch, err := n.self.NextEpoch()
	if err != nil {
		n.fatal(err)
		return false
	}
	disk, id := n.self.Get().Disk, uint64(0)
	if n.leader.Term() == nil {
		id = n.follower.OpenProducer(disk, epoch)
	} else if applied, err := n.leader.Propose(fsm.Entry{Kind: fsm.OpenProducer, Open: fsm.Open{Node: n.cfg.NodeID, Disk: disk, Epoch: epoch}}); err == nil {
		id = applied.Producer
	}
	n.producer.SetID(id)
	if id != 0 && n.firstID.CompareAndSwap(0, id) {
		n.spawn(n.stayCurrent)
	}
	return id != 0
}

// transferTimeout returns how long a leadership transfer may take.
func (n *Node) transferTimeout() time.Duration { return leader.HandOverTimeout + 2*n.health().Cost }

// Handover transfers leadership to the best member that answers: by its priority if it is fit to lead, then by the length of its log.
// It returns once this node no longer leads, and does nothing if it doesn't lead or is the only voter.
func (n *Node) Handover(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.transferTimeout())
	defer cancel()
	return n.leader.HandOver(ctx, "")
}

// Leave tells the leader that this node is about to shut down, so that it gets the leadership only if no other node can take it.
func (n *Node) Leave() {
	n.leaving.Store(true)
	n.follower.SendInfo()
}

// resign transfers the leadership of a state's term.
func (n *Node) resign(s *health.State) {
	if s.Starved {
		n.log.Warn("process was paused or starved of CPU, transferring leadership")
	} else {
		n.log.Info("elected while replaying the log, transferring leadership")
	}
	ctx, cancel := context.WithTimeout(n.context, n.transferTimeout())
	defer cancel()
	if err := n.leader.Resign(ctx, s.Term); err != nil {
		n.log.Warn("leadership transfer failed", "error", err)
	}
}
