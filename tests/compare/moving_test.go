package compare_test

import (
	"context"
	"errors"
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

// TestMovingAFleet checks promise 1 while each Redis master is replaced by a seat at the same address, and programs hold locks.
func TestMovingAFleet(t *testing.T) {
	const lease = time.Hour // no lease expires during the test
	var masters []string
	var kills []func()
	for range 3 {
		m := redisserver.Start(t, "redis-server")
		masters, kills = append(masters, m.Addr), append(kills, m.Kill)
	}
	c := process.Start(t, 3)
	one, other := library(t, masters), library(t, masters)
	mutex := func(of *redsync.Redsync) *redsync.Mutex { return of.NewMutex("job", redsync.WithExpiry(lease)) }
	lock := func() *redsync.Mutex {
		t.Helper()
		m := mutex(one)
		process.Until(t, "the lock is granted", func() bool { return m.TryLock() == nil })
		return m
	}
	checkAndRelease := func(held *redsync.Mutex, when string) {
		t.Helper()
		process.Until(t, "a quorum reports the lock as taken "+when, func() bool {
			err := mutex(other).TryLock()
			if err == nil {
				t.Fatalf("the lock has two holders %s", when)
			}
			return errors.As(err, new(*redsync.ErrTaken))
		})
		if ok, err := held.Unlock(); !ok {
			t.Fatalf("the release fails %s: %v", when, err)
		}
	}
	for i, n := range c.Nodes {
		held := lock()
		kills[i]()
		checkAndRelease(held, "while a master is down")
		held = lock() // on the other two masters
		n.Seats[i] = masters[i]
		if err := n.Terminate(); err != nil {
			t.Fatal(err)
		}
		n.Start()
		n.Ready()
		checkAndRelease(held, "after a seat has replaced a master")
	}
	held := lock()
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
