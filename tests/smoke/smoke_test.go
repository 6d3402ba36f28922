// Package smoke_test runs the product's main job with Go alone: a Redlock library with its default settings on the seats of three
// real nodes, one of which is killed.
package smoke_test

import (
	"context"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/belief"
	"github.com/redfence/redfence/tests/internal/process"
)

// patience bounds each wait. A vote whose release is lost in the failover blocks the lock for redsync's default lease of 8 s.
const patience = 2 * time.Minute

func TestMain(m *testing.M) {
	code := m.Run()
	process.Cleanup()
	os.Exit(code)
}

// redlock returns redsync with seat i of node i as its masters.
func redlock(t *testing.T, c *process.Cluster) *redsync.Redsync {
	var pools []redsyncredis.Pool
	for i, n := range c.Nodes {
		conn := redis.NewClient(&redis.Options{Addr: n.Seats[i]})
		t.Cleanup(func() { conn.Close() })
		pools = append(pools, goredis.NewPool(conn))
	}
	return redsync.New(pools...)
}

// token returns the fencing token of a held lock, or 0.
func token(n *process.Node, m *redsync.Mutex) int64 {
	token, _ := n.Redis().Do(context.Background(), "LOCK.TOKEN", m.Name(), m.Value()).Int64()
	return token
}

// compete takes and releases one lock until ctx ends, and records each grant with its token.
func compete(ctx context.Context, locks *redsync.Redsync, tokens *process.Node, l *belief.Ledger) {
	for ctx.Err() == nil {
		m := locks.NewMutex("contended")
		if m.TryLock() != nil {
			continue
		}
		if lease := l.Granted(m.Name(), m.Value(), m.Until()); lease != nil {
			if token := token(tokens, m); token != 0 {
				l.Token(lease, token)
			}
			l.Ends(lease)
		}
		_, _ = m.Unlock() // a vote that stays expires with its lease
	}
}

// TestRedsyncThroughALeaderKill checks promises 1 and 3. A held lock keeps its holder and token, the next holder gets a higher token,
// and a contended lock goes on being granted, never to two clients at once.
func TestRedsyncThroughALeaderKill(t *testing.T) {
	c := process.Start(t, 3)
	leader := c.Leader()
	survivor, ledger := c.Others(leader)[0], belief.New()
	until := func(what string, cond func() bool) { t.Helper(); process.UntilWithin(t, patience, what, cond) }
	grants := func() int { n, _ := ledger.Counts(); return n }

	held, next := redlock(t, c).NewMutex("door", redsync.WithExpiry(time.Hour)), redlock(t, c).NewMutex("door")
	if err := held.Lock(); err != nil {
		t.Fatal(err)
	}
	first := token(survivor, held)
	if first == 0 {
		t.Fatal("the held lock has no token")
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for range 2 {
		locks := redlock(t, c)
		workers.Go(func() { compete(ctx, locks, survivor, ledger) })
	}
	until("locks are granted", func() bool { return grants() >= 20 })

	leader.Kill()
	before := grants()
	until("locks are granted after the kill", func() bool { return grants() >= before+5 })
	stop()
	workers.Wait()
	if breaches := ledger.Breaches(); len(breaches) > 0 {
		t.Error(strings.Join(breaches, "\n"))
	}
	if next.TryLock() == nil {
		t.Fatal("the held lock was granted again after the kill")
	}
	if now := token(survivor, held); now != first {
		t.Errorf("the held lock has token %d after the kill, want %d", now, first)
	}
	if ok, err := held.Unlock(); !ok {
		t.Fatalf("the holder can't release its lock: %v", err)
	}
	until("the released lock is granted", func() bool { return next.TryLock() == nil })
	if second := token(survivor, next); second <= first {
		t.Errorf("the next holder has token %d, want more than %d", second, first)
	}
	t.Logf("%d grants before the kill, %d after it", before, grants()-before)
}
