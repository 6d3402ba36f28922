package members

import (
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica/storage"
)

// recoverAdded adds a node that joins by the address of another, and recovers it after all other disks were lost. They are down.
func (w *world) recoverAdded(by *machine) (recovered *machine, empty []*machine) {
	empty = w.where()
	recovered = w.joinEmpty(w.newMachine(w.newName()), by)
	w.awaitReady(recovered)
	for _, m := range empty {
		w.crash(m)
		m.disk = storage.NewMemory()
	}
	w.startAlone(w.recoverLongestLog())
	return recovered, empty
}

func (w *world) wantOneCluster(of *machine) {
	for _, m := range w.machines {
		w.awaitReady(m)
		if identityOn(m.disk).Cluster != identityOn(of.disk).Cluster {
			w.t.Errorf("%v serves another cluster than %v", m, of)
		}
	}
}

// TestEmptyNodesJoinARecoveredOne starts the initial members with their usual --cluster list, which lacks the recovered node. Only one of
// them hears from it.
func TestEmptyNodesJoinARecoveredOne(t *testing.T) {
	for i, name := range []string{"by the initiator", "by another node"} {
		t.Run(name, func(t *testing.T) {
			scripted(t, 3, func(w *world, _ *machine, _ []*machine) {
				known := w.machines[i]
				recovered, empty := w.recoverAdded(known)
				w.start(known)
				time.Sleep(200 * time.Millisecond) // the operator goes to the next machine
				w.connect(append(empty, recovered))
				w.wantOneCluster(recovered)
			})
		})
	}
}

// TestInvitationOutlastsAnotherJoin starts the initial members only after another node has joined the recovered one.
func TestInvitationOutlastsAnotherJoin(t *testing.T) {
	scripted(t, 3, func(w *world, leader *machine, _ []*machine) {
		recovered, _ := w.recoverAdded(leader)
		w.awaitReady(w.joinEmpty(w.newMachine(w.newName()), recovered))
		w.start(leader)
		time.Sleep(200 * time.Millisecond) // the operator goes to the next machine
		w.connect(w.machines)
		w.wantOneCluster(recovered)
	})
}

// TestRestartEndsInvitations checks that the outdated flags of a node that was recovered long ago prevent no bootstrap at those addresses.
func TestRestartEndsInvitations(t *testing.T) {
	scripted(t, 3, func(w *world, leader *machine, _ []*machine) {
		recovered, empty := w.recoverAdded(leader)
		w.awaitReady(w.joinEmpty(w.newMachine(w.newName()), recovered))
		w.crash(recovered)
		w.start(recovered)
		w.awaitReady(recovered)
		w.ledger = newLedger(w.t)
		w.start(leader)
		time.Sleep(200 * time.Millisecond) // the operator goes to the next machine
		w.connect(w.machines)
		for _, m := range empty {
			w.awaitReady(m)
			if identityOn(m.disk).Cluster == identityOn(recovered.disk).Cluster {
				w.t.Errorf("%v has joined %v", m, recovered)
			}
		}
	})
}

// TestRecoveredNodeBesideAnEmptyCluster follows the advice of a recovered node whose invitation has come too late.
func TestRecoveredNodeBesideAnEmptyCluster(t *testing.T) {
	scripted(t, 3, func(w *world, leader *machine, _ []*machine) {
		recovered, empty := w.recoverAdded(leader)
		own := w.ledger
		w.ledger = newLedger(w.t)
		w.connect(empty)
		w.awaitReady(leader)
		w.partition()
		w.until("the recovered node stops serving", func() bool { return identityOn(recovered.disk).Rival != nil })
		advice := identityOn(recovered.disk).Rival.Why
		if strings.Contains(advice, "Empty this") || !strings.Contains(advice, "Keep this directory") || !strings.Contains(advice, "--join "+recovered.addr()) {
			w.t.Errorf("the advice is: %s", advice)
		}
		w.ledger = own
		for _, m := range empty {
			w.crash(m)
		}
		for _, m := range empty {
			w.joinEmpty(m, recovered)
		}
		w.crash(recovered)
		w.start(recovered)
		w.wantOneCluster(recovered)
		w.awaitWrite(empty)
	})
}

// TestStoppedRecoveredNodePreventsNoBootstrap checks that an invitation expires.
func TestStoppedRecoveredNodePreventsNoBootstrap(t *testing.T) {
	scripted(t, 3, func(w *world, leader *machine, _ []*machine) {
		recovered, empty := w.recoverAdded(leader)
		w.ledger = newLedger(w.t)
		w.start(leader)
		time.Sleep(time.Second) // it is invited
		w.crash(recovered)
		w.machines = empty
		w.connect(empty)
		w.wantOneCluster(leader)
	})
}
