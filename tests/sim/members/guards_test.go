package members

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
)

// Each test here takes the shortest way to one guard of package disks, which few random runs reach.

// scripted runs a test on a cluster whose nodes take no snapshots.
func scripted(t *testing.T, size int, test func(w *world, leader *machine, followers []*machine)) {
	bubble.Parallel(t)
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, rand.New(rand.NewPCG(1, 0)))
		w.snapshotBytes = []int64{0}
		defer w.stop()
		w.bootstrap(size)
		w.settle()
		leader := w.pick(leads)
		test(w, leader, without(w.machines, leader))
	})
}

func (w *world) joinEmpty(m, member *machine) *machine {
	w.crash(m)
	m.disk, m.cluster, m.join = storage.NewMemory(), nil, member.addr()
	w.start(m)
	return m
}

func (w *world) awaitReady(m *machine) {
	w.until(m.String()+" is ready", func() bool { return m.process.Ready() == nil })
}

func (w *world) awaitAppend(m *machine) {
	if !w.awaitSyncs(1, func(s fsync) bool { return s.of == m && s.appends }) {
		w.t.Fatalf("%v appends nothing", m)
	}
}

// keepMembersFile returns a function that crashes a machine as if it had not written members.json since this call.
func (w *world) keepMembersFile(m *machine) (crash func()) {
	data, err := m.disk.Read(peers.File)
	w.must(err)
	return func() {
		w.crash(m)
		w.must(m.disk.Write(peers.File, data))
	}
}

func (m *machine) isVoterAt(leader *machine) bool {
	return slices.ContainsFunc(leader.process.Status().Members, func(s replica.MemberStatus) bool { return s.Node == m.name && s.Voter })
}

func (w *world) wantNoLeader(among ...*machine) {
	if within(2*electionTime, func() bool { return slices.ContainsFunc(among, leads) }) {
		w.t.Errorf("%v have elected a leader", among)
	}
}

// TestWipedFirstNodeDoesNotLeadAlone stops the log of a restored cluster's first node at the snapshot, in which it is the only voter.
func TestWipedFirstNodeDoesNotLeadAlone(t *testing.T) {
	for name, loseLeader := range map[string]func(w *world, first *machine){
		"timeout": (*world).cutOff,
		"early election": func(w *world, first *machine) {
			w.partition(first, w.pick(leads))
			w.crashLeader(nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			scripted(t, 3, func(w *world, _ *machine, _ []*machine) {
				w.restore()
				first := w.pick(leads)
				w.settle()
				w.crash(first)
				w.awaitWrite(w.where(isUp))
				w.awaitAppend(w.joinEmpty(first, w.pick(leads)))
				loseLeader(w, first)
				w.wantNoLeader(first)
				w.settle()
			})
		})
	}
}

// TestReplacementWithAStaleMembersFile checks a follower whose log has a replacement and whose members.json hasn't. It gets no vote from
// the old machine, and is a quorum with the new one.
func TestReplacementWithAStaleMembersFile(t *testing.T) {
	scripted(t, 3, func(w *world, leader *machine, followers []*machine) {
		old, stale := followers[0], followers[1]
		crashStale := w.keepMembersFile(stale)
		w.crash(old)
		successor := w.joinEmpty(w.newMachine(old.name), leader)
		w.awaitReady(successor)
		crashStale()
		w.awaitWrite([]*machine{leader})
		w.connect([]*machine{stale, old})
		w.wantNoLeader(stale, old)
		w.crash(old)
		w.crash(leader)
		w.partition()
		w.awaitWrite([]*machine{stale, successor})
	})
}

// TestQuorumWithAVoterThatMissedItsPromotion checks that a node learns of a member that asks nobody for a vote.
func TestQuorumWithAVoterThatMissedItsPromotion(t *testing.T) {
	scripted(t, 2, func(w *world, leader *machine, followers []*machine) {
		stale := followers[0]
		crashStale := w.keepMembersFile(stale)
		added := w.joinEmpty(w.newMachine(w.newName()), leader)
		for !added.isVoterAt(leader) {
			w.awaitAppend(added)
		}
		w.crash(added)
		w.awaitWrite([]*machine{stale})
		crashStale()
		w.crash(leader)
		w.connect([]*machine{stale, added})
		w.awaitWrite([]*machine{stale, added})
	})
}

// TestPromotionWaitsForTheRecord crashes a node that has nearly all entries, but not the record of its disk.
func TestPromotionWaitsForTheRecord(t *testing.T) {
	scripted(t, 3, func(w *world, leader *machine, _ []*machine) {
		w.writeMuch()
		w.awaitWrite(w.machines)
		w.awaitWrite(w.machines)
		added := w.joinEmpty(w.newMachine(w.newName()), leader)
		w.awaitAppend(added)
		w.awaitAppend(added)
		w.crash(added)
		if within(electionTime, func() bool { return added.isVoterAt(leader) }) {
			w.t.Errorf("%v is a voter, and would abstain", added)
		}
		w.settle()
	})
}

// TestAbstainingNodeForgetsItsLeader checks a node that has no election timeout. Alerts, and its search for the members, rely on that.
func TestAbstainingNodeForgetsItsLeader(t *testing.T) {
	scripted(t, 3, func(w *world, leader *machine, followers []*machine) {
		w.writeMuch()
		w.awaitWrite(w.machines)
		w.awaitWrite(w.machines)
		wiped := w.joinEmpty(followers[0], leader)
		w.awaitAppend(wiped)
		w.cutOff(wiped)
		if got := wiped.process.Status().Leader; got != leader.name {
			w.t.Fatalf("%v has the leader %q, want %v", wiped, got, leader)
		}
		if !within(time.Second, func() bool { return wiped.process.Status().Leader == "" }) {
			w.t.Errorf("%v still has a leader, and says: %v", wiped, wiped.process.Ready())
		}
		w.settle()
	})
}
