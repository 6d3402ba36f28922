package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// zoneRoundTrip is the round trip between two zones.
const zoneRoundTrip = 30 * time.Millisecond

// TestRoundTripsOfAnAcquire checks that with entries in flight an acquire doesn't wait for the commit of an earlier one. It logs the
// table of docs/zones.md.
func TestRoundTripsOfAnAcquire(t *testing.T) {
	bubble.Parallel(t)
	for _, entries := range []int{1, replica.EntriesInFlightMax} {
		t.Run(fmt.Sprint("entries=", entries), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				c := newCluster(t, rand.New(rand.NewPCG(*seed, 0)))
				c.entriesInFlight, c.roundTrip = entries, zoneRoundTrip
				c.start()
				defer c.stop()
				leader := c.leader()
				follower := c.nodes[(slices.Index(c.nodes, leader)+1)%3]
				seats := []string{c.nodes[0].seatAddr, c.nodes[1].seatAddr, c.nodes[2].seatAddr}
				for _, way := range []struct {
					name  string
					addrs []string
					pause time.Duration
					limit float64
				}{
					{"leader", []string{leader.addr}, 200 * time.Millisecond, 1.3},
					{"leader, no pause", []string{leader.addr}, 0, 1.3},
					{"follower", []string{follower.addr}, 200 * time.Millisecond, 2.3},
					{"seats", seats, 200 * time.Millisecond, 2.5},
				} {
					median := float64(c.medianAcquire(way.name, way.addrs, way.pause)) / float64(zoneRoundTrip)
					t.Logf("%s: %.2f round trips", way.name, median)
					if entries > 1 && median > way.limit {
						t.Errorf("%s: want at most %.1f", way.name, way.limit)
					}
				}
			})
		})
	}
}

// medianAcquire returns the median time in which 32 clients acquire a free name at all of some ports at once. Each pauses for a random time
// of up to pause before an acquire. The clients are 1 ms away from every port.
func (c *cluster) medianAcquire(prefix string, addrs []string, pause time.Duration) time.Duration {
	const clients, acquires = 32, 10
	took := make([]time.Duration, clients*acquires)
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() {
			rng := rand.New(rand.NewPCG(*seed, uint64(i)))
			var conns []*redis.Client
			for _, addr := range addrs {
				conn := c.redisAt("10.0.1.1", addr)
				defer func() { _ = conn.Close() }()
				conns = append(conns, conn)
			}
			time.Sleep(time.Duration(rng.Int64N(int64(zoneRoundTrip))))
			for at := i * acquires; at < (i+1)*acquires; at++ {
				time.Sleep(time.Duration(rng.Int64N(int64(pause) + 1)))
				began := time.Now()
				var votes sync.WaitGroup
				for _, conn := range conns {
					votes.Go(func() {
						if ok, err := conn.SetNX(c.t.Context(), fmt.Sprint(prefix, at), "owner", time.Minute).Result(); !ok {
							c.t.Errorf("a free name was not granted: %v", err)
						}
					})
				}
				votes.Wait()
				took[at] = time.Since(began)
			}
		})
	}
	all.Wait()
	slices.Sort(took)
	return took[len(took)/2]
}
