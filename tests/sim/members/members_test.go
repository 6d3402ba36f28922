// Package members runs the life of a cluster in virtual time: an operator wipes, replaces, adds and removes nodes, restores and recovers,
// while nodes crash and the network partitions. A seed chooses the steps. No sequence of them is scripted.
package members

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/seed"
)

var (
	seedFlag = flag.Uint64("seed", 0, "seed of the first run; 0 is TEST_SEED, or else a random one")
	runs     = flag.Int("runs", 0, "how many runs, each with the next seed; 0 is 40, or 4 with -short")
)

// stepsPerRun is how many commands of the operator and faults a run has.
const stepsPerRun = 20

// TestMembersUnderFaults checks promises 1 and 4 within each cluster id: a term has one leader, and no acknowledged entry is lost. It also
// checks that a connected quorum of the voters, on their recorded disks, elects a leader, and that every member gets its vote in the end.
func TestMembersUnderFaults(t *testing.T) {
	count := *runs
	if count == 0 {
		count = 40
		if testing.Short() {
			count = 4
		}
	}
	for _, s := range seed.Range(t, *seedFlag, count) {
		t.Run(fmt.Sprintf("seed=%d", s), func(t *testing.T) {
			bubble.Parallel(t)
			bubble.Test(t, func(t *testing.T) { run(t, s) })
		})
	}
}

func run(t *testing.T, s uint64) {
	w := newWorld(t, rand.New(rand.NewPCG(s, 0)))
	defer func() {
		w.stop()
		if t.Failed() {
			t.Logf("to repeat: make sim-members SEED=%d", s)
		}
	}()
	w.bootstrap([]int{1, 3, 3, 5}[w.rng.IntN(4)])
	switch w.rng.IntN(4) {
	case 0:
		w.restore()
	case 1, 2:
		w.writeMuch()
	}
	for range stepsPerRun {
		w.step()
		if t.Failed() {
			return
		}
	}
	w.settle()
}
