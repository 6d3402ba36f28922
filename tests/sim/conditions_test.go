package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/internal/linear"
	"github.com/redfence/redfence/tests/internal/timeline"
)

// unequal draws an fsync time for each node, and a delay for each direction of each link. They stay.
func (f *faults) unequal(*node) {
	draw := func() time.Duration {
		return []time.Duration{100, 1000, 5000, 30_000}[f.rng.IntN(4)] * time.Microsecond
	}
	for _, n := range f.c.nodes {
		fsync, delays := draw(), map[string]time.Duration{}
		n.fsync.Store(int64(fsync))
		f.others(n, func(host string) {
			delays[host] = draw()
			f.c.net.Delay(n.host, host, delays[host])
		})
		f.note(fmt.Sprintf("fsync %v and delays %v at", fsync, delays), n)
	}
}

// newFourth returns a node that joins by way of a member once it starts.
func (c *cluster) newFourth(member *node, rng *rand.Rand) *node {
	const host = "10.0.0.4"
	n := &node{
		c: c, id: "n4", host: host, addr: host + ":6379", raft: host + ":7379", seat: 1, seatAddr: host + ":6381", join: member.raft,
		disk: storage.NewMemory(), born: time.Now(), rate: 1, rng: rng,
	}
	n.disk.Sync = n.syncRaft
	c.nodes = append(c.nodes, n)
	return n
}

// fourthVoter adds a voter, goes on with faults, and removes it.
func (f *faults) fourthVoter() {
	c := f.c
	n := c.newFourth(c.nodes[0], rand.New(rand.NewPCG(f.rng.Uint64(), 0)))
	f.unequal(n)
	n.start()
	c.until("there are four voters", func() bool { return c.voters() == 4 })
	f.note("voter", n)
	f.run(2 * time.Second)
	n.crash()
	c.nodes = c.nodes[:3]
	c.until("there are three voters", func() bool {
		_ = c.nodes[0].replica.Remove(c.t.Context(), n.id) // it is refused until the node has been silent for a while
		return c.voters() == 3
	})
	f.note("removed", n)
	f.run(time.Second)
}

// voters returns how many the first node knows.
func (c *cluster) voters() (count int) {
	for _, m := range c.nodes[0].replica.Status().Members {
		if m.Voter {
			count++
		}
	}
	return count
}

// TestFourthVoterUnderFaults: promises 1, 4, 5 and 6 while the quorum grows and shrinks.
func TestFourthVoterUnderFaults(t *testing.T) {
	bubble.Parallel(t)
	eachSeed(t, *runs/10, func(t *testing.T, s uint64) {
		var h linear.History
		var record *timeline.Timeline
		bubble.Test(t, func(t *testing.T) { record = linearRun(t, s, plainClient, (*faults).fourthVoter, &h) })
		h.Check(t, linear.Lock, fmt.Sprint("sim-voters-", s), record.String())
	})
}

// readAfterWrites increments a counter at each node in turn, and then reads it at all nodes, until ctx ends. Random clients rarely read
// within half a round trip of a reply.
func (c *cluster) readAfterWrites(ctx context.Context, conns []*redis.Client) {
	for ; ctx.Err() == nil; conns = slices.Concat(conns[1:], conns[:1]) {
		time.Sleep(100 * time.Millisecond)
		written, err := conns[0].Incr(ctx, "counter").Result()
		if err != nil {
			continue
		}
		var reads sync.WaitGroup
		for _, conn := range conns {
			reads.Go(func() {
				if read, err := conn.Get(ctx, "counter").Int64(); (err == nil || err == redis.Nil) && read < written {
					c.t.Errorf("stale read: %d at %v, after %v had returned %d", read, conn, conns[0], written)
				}
			})
		}
		reads.Wait()
	}
}
