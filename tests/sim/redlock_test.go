package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/internal/belief"
)

// raceInterval is the time between two races. All clients begin a race in the same instant.
const raceInterval = 400 * time.Millisecond

// TestRedlockRacesUnderFaults: promises 1, 2, 3 and 8 on the seats, while the leader reorders the votes of redsync clients. No lock
// has two holders, tokens rise, and all nodes keep the same.
func TestRedlockRacesUnderFaults(t *testing.T) {
	bubble.Parallel(t)
	eachSeed(t, *runs/20, func(t *testing.T, s uint64) { bubble.Test(t, func(t *testing.T) { redlockRun(t, s) }) })
}

func redlockRun(t *testing.T, s uint64) {
	c := newCluster(t, rand.New(rand.NewPCG(s, 0)))
	c.chooseSettings(s)
	c.start()
	defer c.stop()
	l := belief.New()
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	for id := range 5 {
		var seats []*redis.Client
		for _, n := range c.nodes {
			seats = append(seats, c.redisAt(fmt.Sprintf("10.0.1.%d", id+1), n.seatAddr))
			defer seats[len(seats)-1].Close()
		}
		clients.Go(func() { race(ctx, id, seats, l) })
	}
	f := &faults{c: c, rng: rand.New(rand.NewPCG(s, 1000))}
	f.run(runTime)
	c.ready()
	cancel()
	clients.Wait()
	c.alike()
	if grants, _ := l.Counts(); grants == 0 {
		t.Error("nothing was granted")
	}
	if breaches := l.Breaches(); len(breaches) > 0 {
		t.Error(strings.Join(breaches, "\n"))
	}
}

// race tries once in each interval to take one of four names, until ctx ends. It releases two of three locks.
func race(ctx context.Context, id int, seats []*redis.Client, l *belief.Ledger) {
	var pools []redsyncredis.Pool
	for _, seat := range seats {
		pools = append(pools, goredis.NewPool(seat))
	}
	masters := redsync.New(pools...)
	for ctx.Err() == nil {
		begins := time.Now().Truncate(raceInterval).Add(raceInterval)
		time.Sleep(time.Until(begins))
		round := begins.UnixMilli() / raceInterval.Milliseconds()
		name, value := fmt.Sprint("k", round%4), fmt.Sprintf("c%d-%d", id, round)
		m := masters.NewMutex(name, redsync.WithExpiry(2*time.Second), redsync.WithTimeoutFactor(0.2), redsync.WithTries(1),
			redsync.WithGenValueFunc(func() (string, error) { return value, nil }))
		if m.LockContext(ctx) != nil {
			continue
		}
		lease := l.Granted(name, value, m.Until())
		if lease == nil {
			continue
		}
		if token, err := seats[id%len(seats)].Do(ctx, "LOCK.TOKEN", name, value).Int64(); err == nil {
			l.Token(lease, token)
		}
		if round%3 > 0 {
			time.Sleep(raceInterval / 2)
			l.Ends(lease)
			_, _ = m.UnlockContext(ctx) // a vote that stays ends with its lease
		}
	}
}
