package compare_test

import (
	"context"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/tests/internal/process"
)

// library is a program's Redlock library with its list of masters.
func library(t *testing.T, addrs []string) *redsync.Redsync {
	var pools []redsyncredis.Pool
	for _, a := range addrs {
		c := redis.NewClient(&redis.Options{Addr: a, MaxRetries: -1, DialerRetries: 1})
		t.Cleanup(func() { c.Close() })
		pools = append(pools, goredis.NewPool(c))
	}
	return redsync.New(pools...)
}

// TestMovingAFleet: P1. As docs/redlock.md has it, one Redis master after another
// becomes a seat at the same address, while programs that know nothing of it hold locks.
func TestMovingAFleet(t *testing.T) {
	const lease = 2 * time.Second
	var masters []string
	var kills []func()
	for range 3 {
		m := redisserver.Start(t, "redis-server")
		masters, kills = append(masters, m.Addr), append(kills, m.Kill)
	}
	c := process.Start(t, 3)
	one, other := library(t, masters), library(t, masters)
	lock := func(lease time.Duration) *redsync.Mutex {
		t.Helper()
		m := one.NewMutex("job", redsync.WithExpiry(lease), redsync.WithTimeoutFactor(0.3))
		process.Until(t, "the lock is had", func() bool { return m.TryLock() == nil })
		return m
	}
	refused := func(held *redsync.Mutex, when string) {
		t.Helper()
		m := other.NewMutex("job", redsync.WithExpiry(lease), redsync.WithTimeoutFactor(0.3))
		if err := m.TryLock(); err == nil && time.Now().Before(held.Until()) {
			t.Fatalf("two hold the lock %s", when)
		}
	}
	for i, n := range c.Nodes {
		held := lock(lease)
		kills[i]()
		for time.Now().Before(held.Until()) {
			refused(held, "while a master is away")
		}
		held = lock(lease) // by the two others alone
		n.Seats[i] = masters[i]
		if err := n.Terminate(); err != nil {
			t.Fatal(err)
		}
		n.Start()
		n.Ready()
		refused(held, "when a seat has taken a master's place")
		_, _ = held.Unlock() // its lease may have ended meanwhile
	}
	held := lock(time.Minute)
	ctx, shared := context.Background(), c.Nodes[0].Redis()
	if token, err := shared.Do(ctx, "LOCK.TOKEN", "job", held.Value()).Int64(); err != nil || token == 0 {
		t.Errorf("on seats alone the lock has the token %d: %v", token, err)
	}
	if ok, err := shared.SetNX(ctx, "job", "moved", lease).Result(); ok || err != nil {
		t.Errorf("the shared port gives what seats hold: %v, %v", ok, err)
	}
	if ok, err := held.Unlock(); !ok {
		t.Error(err)
	}
	if ok, err := shared.SetNX(ctx, "job", "moved", lease).Result(); !ok || err != nil {
		t.Errorf("the first program on the shared port gets nothing: %v, %v", ok, err)
	}
}
