package membership

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/leader"
	"github.com/redfence/redfence/server/replica/peers"
)

const (
	// reconcileRetry is how often a leader checks whether a new member has caught up, and repeats what has failed.
	reconcileRetry = 200 * time.Millisecond
	// CaughtUpWithin is how many entries a member may lack to get its vote.
	CaughtUpWithin = 100
)

// MemberInfo takes the record that a member has sent of itself.
func (m *Manager) MemberInfo(r fsm.Member) {
	m.mu.Lock()
	m.news[r.Node] = r
	m.mu.Unlock()
	m.due.Notify()
}

func (m *Manager) takeNews() []fsm.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	var out []fsm.Member
	for _, node := range sortedKeys(m.news) {
		out = append(out, m.news[node])
	}
	clear(m.news)
	return out
}

// Reconcile does what a leader has to do for the members, until its term ends: it records the initial members and the addresses
// that members have announced, and gives a vote to those that have caught up.
func (m *Manager) Reconcile(t *leader.Term) {
	m.MemberInfo(m.OwnRecord())
	for {
		err := m.reconcile(t)
		if err != nil && !leader.IsEnded(err) && !errors.Is(err, raft.ErrNotLeader) {
			m.Log.Info("failed to update the cluster membership, retrying", "error", err)
		}
		var again <-chan time.Time
		if err != nil || m.hasLearners() {
			again = time.After(reconcileRetry)
		}
		select {
		case <-t.Ended():
			return
		case <-m.due:
		case <-again:
		}
	}
}

func (m *Manager) reconcile(t *leader.Term) error {
	t.RaiseVersion()
	if t.Version() > m.State.EntryVersion() { // the members learn of the new version from an entry, which an idle cluster would lack
		if err := propose(t, fsm.Entry{Kind: fsm.Batches}); err != nil {
			return err
		}
	}
	if err := m.recordInitialMembers(t); err != nil {
		return err
	}
	news := m.takeNews()
	for i := range news {
		if err := m.record(t, &news[i]); err != nil {
			for _, r := range news[i:] {
				m.MemberInfo(r)
			}
			return err
		}
	}
	return m.Promote(t)
}

// recordInitialMembers puts the records of the other initial members into the log. They and the leader's own must come before the first
// promotion: a node that joined knows their disks from nowhere else.
func (m *Manager) recordInitialMembers(t *leader.Term) error {
	var recorded []fsm.Member
	m.State.View(func(s *fsm.State) { recorded = s.Members() })
	id := m.Self.Get()
	for _, node := range sortedKeys(id.InitialMembers) {
		r := id.InitialMembers[node]
		isRecorded := slices.ContainsFunc(recorded, func(x fsm.Member) bool { return x.Node == node })
		if isRecorded || node == id.Node || !m.isMember(node) {
			continue
		}
		if err := m.update(t, &fsm.Member{Node: node, Disk: r.Disk, Raft: r.Raft}); err != nil {
			return err
		}
	}
	return nil
}

// record puts a member's record into the log, if the state machine has another one.
func (m *Manager) record(t *leader.Term, r *fsm.Member) error {
	if !m.isMember(r.Node) || m.hasRecord(r) {
		return nil
	}
	if err := m.update(t, r); err != nil {
		return err
	}
	return propose(t, fsm.Entry{Kind: fsm.Batches}) // tells the followers of the commit, which otherwise takes up to a second
}

// update proposes a member's record, unless that would change its disk: only addMember may.
func (m *Manager) update(t *leader.Term, r *fsm.Member) error {
	return m.edit(t, func() error {
		if !m.Disks.Has(r.Node, r.Disk) {
			return nil
		}
		return propose(t, fsm.Entry{Kind: fsm.RecordMember, Member: *r})
	})
}

// hasRecord returns true if the state machine has the same record of a member.
func (m *Manager) hasRecord(r *fsm.Member) (has bool) {
	m.State.View(func(s *fsm.State) {
		has = slices.ContainsFunc(s.Members(), func(x fsm.Member) bool { return x.Node == r.Node && isSame(&x, r) })
	})
	return has
}

func isSame(a, b *fsm.Member) bool {
	return a.Disk == b.Disk && a.Raft == b.Raft && a.Client == b.Client && a.HTTP == b.HTTP &&
		a.Version == b.Version && slices.Equal(a.Seats, b.Seats)
}

// hasLearners returns true if a member has no vote yet.
func (m *Manager) hasLearners() (has bool) {
	m.State.View(func(s *fsm.State) { has = len(s.Membership().Others) > 0 })
	return has
}

// Promote gives a vote to each member whose log has caught up. Reconcile calls it.
func (m *Manager) Promote(t *leader.Term) error {
	return m.edit(t, func() error {
		for _, member := range m.Raft.Members() {
			if member.Voter || !m.hasCaughtUp(t, member.ID) {
				continue
			}
			if err := m.Raft.AddVoter(member.ID); err != nil {
				return fmt.Errorf("promote %s to voter: %w", member.ID, err)
			}
			m.Log.Info("promoted member to voter", "member", member.ID)
		}
		return nil
	})
}

// hasCaughtUp returns true if a member answers, and has nearly all of the log. That must include its own record, or it would abstain.
func (m *Manager) hasCaughtUp(t *leader.Term, node string) bool {
	p, ok := m.Progress.Member(node, t.Number)
	return ok && time.Since(p.Answered) <= aliveWithin && p.Index+CaughtUpWithin >= m.Raft.LastIndex() && p.Index >= m.Disks.Index(node)
}

// Changed takes over the members of the state machine. It is called after every entry that has changed them.
func (m *Manager) Changed() {
	var members []fsm.Member
	var membership fsm.Membership
	var cluster fsm.BootstrapRecord
	m.State.View(func(s *fsm.State) { members, membership, cluster = s.Members(), s.Membership(), s.Cluster() })
	changed, err := m.Peers.Apply(members, membership, m.State.Applied())
	if err != nil {
		m.Fatal(fmt.Errorf("disk: %s: %w", m.Disk.Path(peers.File), err))
		return
	}
	m.forget(changed)
	if err := m.NoteStarted(); err != nil {
		m.Fatal(err)
	}
	if seats := cluster.Seats; cluster.Cluster != "" && seats != m.Self.Get().Seats {
		if err := m.Self.Update(func(id *peers.Identity) { id.Seats = seats }); err != nil {
			m.Fatal(err)
		}
	}
	m.due.Notify()
}

// forget ends the connections of members that have left or have another disk now, and drops their progress.
func (m *Manager) forget(members []string) {
	m.Port.Disconnect(members)
	m.Progress.Forget(members)
}

// LogSilentMembers logs each member that doesn't answer this leader, once in ratelog.RepeatMax, and its return, until the term
// ends. Raft's own messages about such a member are logged for debugging only.
func (m *Manager) LogSilentMembers(t *leader.Term) {
	tick := time.NewTicker(aliveWithin)
	defer tick.Stop()
	silent := map[string]bool{}
	heard := map[string]time.Time{} // when each member answered last; of one that hasn't yet, when it was seen first
	for _, member := range m.Raft.Members() {
		heard[member.ID] = t.Began
	}
	last := time.Now()
	for sleep.Until(tick.C, t.Ended()) {
		late := time.Since(last) > aliveWithin*5/4
		last = time.Now()
		if late { // this process was stopped, and has yet to read what the members have sent
			tick.Reset(aliveWithin)
			continue
		}
		before := heard
		heard = map[string]time.Time{}
		for _, member := range m.Raft.Members() {
			node := member.ID
			if node == m.Record.Node {
				continue
			}
			answered, known := before[node]
			if !known {
				answered = time.Now()
			}
			if p, ok := m.Progress.Member(node, t.Number); ok {
				answered = p.Answered
			}
			heard[node] = answered
			switch silence, fault := time.Since(answered), t.MemberFault(node); {
			case fault != "":
				if m.Limiter.Allow("fault of "+node, ratelog.RepeatMax) {
					m.Log.Warn("a member can't serve clients", "member", node, "reason", fault)
				}
			case silence <= aliveWithin && silent[node]:
				delete(silent, node)
				m.Log.Info("member is reachable again", "member", node)
			case silence > aliveWithin && m.Limiter.Allow("silent member "+node, ratelog.RepeatMax):
				silent[node] = true
				m.Log.Warn("member is unreachable; restart it if it is down, or see redfence cluster status",
					"member", node, "silent", silence.Round(time.Second), "error", m.Progress.Failure(node))
			}
		}
	}
}
