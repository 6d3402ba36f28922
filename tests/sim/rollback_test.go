package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/internal/belief"
)

// TestRolledBackDisks checks that no two serving replicas differ after a voter has forgotten entries and votes. Grants may be lost.
func TestRolledBackDisks(t *testing.T) {
	bubble.Parallel(t)
	ends := map[string]int{}
	eachSeed(t, *runs, func(t *testing.T, s uint64) {
		bubble.Test(t, func(t *testing.T) { ends[rollbackRun(t, s)]++ })
	}, 973)
	t.Logf("runs by their end: %v", ends)
	if *runs >= 20 && ends["2 serve, 1 diverged"] == 0 {
		t.Error("no node diverged: the runs show nothing")
	}
}

// rollbackRun returns how many nodes serve at its end, and how many have diverged.
func rollbackRun(t *testing.T, s uint64) string {
	c := newCluster(t, rand.New(rand.NewPCG(s, 0)))
	c.chooseSettings(s)
	if s%2 == 0 {
		c.hashCheckInterval = time.Hour // a hash check would also halt the node, and hide that the log's check has failed
	}
	c.mayDiverge = true
	c.start()
	defer c.stop()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var clients sync.WaitGroup
	for i, n := range c.nodes {
		cl := &client{id: i, redis: c.redis(fmt.Sprintf("10.0.1.%d", i+1), n), rng: rand.New(rand.NewPCG(s, uint64(i+1))), ledger: belief.New(), names: 30}
		clients.Go(func() {
			cl.run(ctx)
			_ = cl.redis.Close()
		})
	}
	f := &faults{c: c, rng: rand.New(rand.NewPCG(s, 1000))}
	f.rollBack()
	f.run(5 * time.Second)
	cancel()
	clients.Wait()

	var serving []*node
	diverged := 0
	c.until("the nodes that serve are equal", func() bool {
		serving, diverged = nil, 0
		for _, n := range c.nodes {
			if st := n.replica.Status(); st.Diverged == replica.HashHalted {
				diverged++
			} else if st.Role != replica.RoleHalted {
				serving = append(serving, n)
			}
		}
		if len(serving) < 2 {
			serving = nil // no quorum
		}
		return areEqual(serving)
	})
	return fmt.Sprintf("%d serve, %d diverged", len(serving), diverged)
}

// areEqual reports whether all nodes are ready and have the same state now.
func areEqual(nodes []*node) bool {
	for _, n := range nodes {
		_, first := nodes[0].replica.StateHash()
		if _, hash := n.replica.StateHash(); n.replica.Ready() != nil || hash != first {
			return false
		}
	}
	return true
}

// rollBack lets two nodes commit while the third is down. Then one of the two returns to an image of its disk, and forms a quorum with the
// third while the other, the witness, is cut off. Elections and snapshots may happen in both histories.
func (f *faults) rollBack() {
	order := f.rng.Perm(3)
	witness, victim, lagging := f.c.nodes[order[0]], f.c.nodes[order[1]], f.c.nodes[order[2]]
	history := func(nodes ...*node) {
		for range 1 + f.rng.IntN(3) {
			f.rest(300, 2000)
			switch n := nodes[f.rng.IntN(2)]; f.rng.IntN(3) {
			case 0:
				f.handover(n)
			case 1:
				_ = n.replica.Snapshot() // there may be nothing new
			}
		}
	}
	f.rest(100, 2000)
	f.note("crash", lagging)
	lagging.crash()
	image := victim.image()
	history(witness, victim)
	f.note("cut off", witness)
	f.others(witness, func(host string) { f.c.net.Cut(witness.host, host); f.c.net.Cut(host, witness.host) })
	f.note("roll back", victim)
	victim.crash()
	victim.disk = image
	victim.start()
	lagging.start()
	history(victim, lagging)
	f.others(witness, func(host string) { f.c.net.Mend(witness.host, host); f.c.net.Mend(host, witness.host) })
	f.note("mended", witness)
}

// image returns a copy of the disk of a running node.
func (n *node) image() *storage.Memory {
	synctest.Wait()
	check := func(errs ...error) {
		if err := errors.Join(errs...); err != nil {
			n.c.t.Fatal(err)
		}
	}
	image := storage.NewMemory()
	for _, name := range []string{peers.IdentityFile, peers.File} {
		data, err := n.disk.Read(name)
		check(err, image.Write(name, data))
	}
	from, _ := n.disk.Open(storage.WAL, nil, nil) // a disk in memory always opens
	to, _ := image.Open(storage.WAL, nil, nil)
	for _, key := range []string{"CurrentTerm", "LastVoteTerm"} {
		term, err := from.Stable.GetUint64([]byte(key))
		check(err, to.Stable.SetUint64([]byte(key), term))
	}
	if vote, err := from.Stable.Get([]byte("LastVoteCand")); err == nil {
		check(to.Stable.Set([]byte("LastVoteCand"), vote))
	}
	first, _ := from.Log.FirstIndex()
	last, _ := from.Log.LastIndex()
	for index := first; index <= last; index++ {
		e := new(raft.Log)
		check(from.Log.GetLog(index, e), to.Log.StoreLog(e))
	}
	if snapshots, _ := from.Snapshots.List(); len(snapshots) > 0 {
		m, body, _ := from.Snapshots.Open(snapshots[0].ID)
		sink, _ := to.Snapshots.Create(m.Version, m.Index, m.Term, m.Configuration, m.ConfigurationIndex, nil)
		_, err := io.Copy(sink, body)
		check(err, sink.Close())
	}
	return image
}
