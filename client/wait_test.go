package client

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/bubble"
)

// queued starts a call and lets it reach its queue. The result returns the Grant, which must come within d.
func queued(t *testing.T, lock func(context.Context) (*Grant, error)) func(d time.Duration) *Grant {
	got := make(chan *Grant, 1)
	go func() {
		if g, err := lock(t.Context()); err == nil {
			got <- g
		}
	}()
	time.Sleep(10 * time.Millisecond)
	return func(d time.Duration) *Grant {
		t.Helper()
		select {
		case g := <-got:
			return g
		case <-time.After(d):
			t.Fatalf("no grant within %v", d)
			return nil
		}
	}
}

// atOnce is less than any pause between polls.
const atOnce = 20 * time.Millisecond

// standBy makes cl wait for n names that rival never releases.
func standBy(t *testing.T, cl, rival *Client, n int) {
	for i := range n {
		taken(t, rival.Mutex(fmt.Sprint("standby", i), WithTTL(24*time.Hour)))
		queued(t, cl.Mutex(fmt.Sprint("standby", i)).Lock)
	}
}

// withClient runs a test with a client of one node.
func withClient(t *testing.T, test func(t *testing.T, nw *network, cl *Client)) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		test(t, nw, nw.user("~*"))
	})
}

// TestOrderOfWaiters checks that waiters are served in the order of their calls, also across clients.
func TestOrderOfWaiters(t *testing.T) {
	withClient(t, func(t *testing.T, nw *network, cl *Client) {
		a, b := cl.Mutex("door"), nw.direct().Mutex("door")
		g := taken(t, a)
		a1, a2, a3, b1 := queued(t, a.Lock), queued(t, a.Lock), queued(t, a.Lock), queued(t, b.Lock)
		for _, next := range []func(time.Duration) *Grant{a1, a2, a3, b1} {
			succeeds(t, "Unlock", g.Unlock(t.Context()))
			g = next(atOnce)
		}
	})
}

// TestQueuedReaders checks that adjacent readers are granted together, and that none overtakes a writer of its client.
func TestQueuedReaders(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		held, m := taken(t, nw.direct().Mutex("door")), distant(nw.direct(), time.Millisecond).RWMutex("door")
		var readers []func(time.Duration) *Grant
		for range 100 {
			readers = append(readers, queued(t, m.RLock))
		}
		writer, last := queued(t, m.Lock), queued(t, m.RLock)
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		time.Sleep(atOnce)
		var grants []*Grant
		for _, reader := range readers {
			grants = append(grants, reader(time.Nanosecond))
		}
		for _, g := range grants {
			succeeds(t, "Unlock", g.Unlock(t.Context()))
		}
		succeeds(t, "Unlock", writer(atOnce).Unlock(t.Context()))
		last(atOnce)
	})
}

// TestOwnerPassesTheQueue checks that an owner doesn't wait behind another one, whether it got the lock before its call or during it.
func TestOwnerPassesTheQueue(t *testing.T) {
	withClient(t, func(t *testing.T, _ *network, cl *Client) {
		held, m := taken(t, cl.Mutex("door")), cl.Mutex("door", WithOwner("request"))
		first, _, second := queued(t, m.Lock), queued(t, cl.Mutex("door").Lock), queued(t, m.Lock)
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		first(atOnce)
		second(atOnce)
		queued(t, m.Lock)(atOnce)
	})
}

// TestStrayOfAQueuedWaiter checks that a waiter behind the head gets the lock that its delayed request has acquired in its session.
func TestStrayOfAQueuedWaiter(t *testing.T) {
	withClient(t, func(t *testing.T, nw *network, user *Client) {
		cl, rival := nw.direct(), nw.direct() // holdBack needs a direct client
		cl.opt.Username, cl.opt.Password = user.opt.Username, user.opt.Password
		s, err := cl.OpenSession(t.Context())
		succeeds(t, "OpenSession", err)
		held := taken(t, rival.Mutex("door"))
		go cl.Do(t.Context(), "LOCK.ACQUIRE", "door", "request", 0, "WAIT", 1000, "SESSION", s.id) // as a stray that blocks
		time.Sleep(atOnce)
		queued(t, rival.Mutex("door").Lock)
		nw.holdBack("request")
		last := queued(t, cl.Mutex("door", WithSession(s), WithOwner("request")).Lock)
		time.Sleep(5 * atOnce)
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		last(2 * strayMax)
	})
}

// TestTimeoutInTheQueue checks that a waiter behind the head tells a held lock from an unavailable cluster.
func TestTimeoutInTheQueue(t *testing.T) {
	eachFault(t, func(t *testing.T, nw *network, how fault) {
		cl := nw.named(nil)
		taken(t, nw.direct().Mutex("door"))
		queued(t, cl.Mutex("door").Lock)
		for _, f := range []fault{"", how, ""} {
			nw.fail(f, 0, 1, 2, 3, 4)
			_, err := cl.Mutex("door", WithMaxWait(time.Second)).Lock(within(t, 10*time.Second))
			if errors.Is(err, ErrHeld) != (f == "") {
				t.Errorf("WithMaxWait, fault %q: %v", f, err)
			}
			_, err = cl.Mutex("door").Lock(within(t, 8*time.Second))
			if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrUnreachable) != (f != "") {
				t.Errorf("a deadline, fault %q: %v", f, err)
			}
		}
		nw.fail(how, 0, 1, 2, 3, 4)
		if _, err := cl.Mutex("door").Lock(within(t, 2500*time.Millisecond)); !errors.Is(err, ErrUnreachable) {
			t.Errorf("before the head leaves its node: %v", err)
		}
	})
}

// TestStandbysStarveNoName checks that a client with many standbys gets a free name, a name that it releases itself, and
// one that other clients always queue for.
func TestStandbysStarveNoName(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		cl := nw.direct()
		standBy(t, cl, nw.direct(), 32)
		held, next := queued(t, cl.Mutex("own").Lock)(atOnce), queued(t, cl.Mutex("own").Lock)
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		next(atOnce)
		for range 3 {
			m := nw.direct().Mutex("busy")
			go func() {
				for m.Do(t.Context(), func(context.Context, *Grant) error { time.Sleep(100 * time.Millisecond); return nil }) == nil {
				}
			}()
		}
		time.Sleep(10 * time.Second)
		queued(t, cl.Mutex("busy").Lock)(300*time.Millisecond + atOnce)
	})
}

// TestAbandonedWaitsLeaveNothing checks that waiters that give up at any place leave nothing in the client or the cluster.
func TestAbandonedWaitsLeaveNothing(t *testing.T) {
	withClient(t, func(t *testing.T, nw *network, cl *Client) {
		var all sync.WaitGroup
		for i := range 32 {
			m := cl.Mutex(fmt.Sprint(i))
			taken(t, m)
			for j := range 4 {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(time.Duration((i+j)%5)*time.Second, cancel)
				all.Go(func() { _, _ = m.Lock(ctx) })
			}
		}
		all.Wait()
		time.Sleep(2 * strayEvery)
		for i := range 32 {
			if info, err := cl.Do(t.Context(), "LOCK.INFO", i); err != nil || info.(map[any]any)["waiting"] != int64(0) {
				t.Fatalf("%v, %v", info, err)
			}
		}
		n := cl.nodes.all[0]
		for _, mu := range []*sync.Mutex{&cl.queues.mu, &n.mu} {
			mu.Lock()
			defer mu.Unlock()
		}
		if len(cl.queues.byName)+len(n.waits.places)+int(cl.pollers.Load()) > 0 {
			t.Errorf("%d queues, %d places, %d pollers", len(cl.queues.byName), len(n.waits.places), cl.pollers.Load())
		}
	})
}

// TestCancelAtTheTurn checks that a waiter that gives up at any moment around its turn passes the lock on at once.
func TestCancelAtTheTurn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		m, rival := distant(nw.direct(), 2*time.Millisecond).Mutex("door"), nw.direct().Mutex("door")
		held := taken(t, rival)
		for offset := -3 * time.Millisecond; offset < 8*time.Millisecond; offset += time.Millisecond / 2 {
			ctx, cancel := context.WithCancel(t.Context())
			go m.Do(ctx, func(context.Context, *Grant) error { return nil })
			time.Sleep(2 * atOnce)
			next := queued(t, rival.Lock)
			time.AfterFunc(atOnce+offset, cancel)
			time.Sleep(atOnce)
			succeeds(t, "Unlock", held.Unlock(t.Context()))
			held = next(atOnce)
		}
	})
}

// TestPollerNoticesOwnRelease checks that a client without any connection for waits hands a lock to its own waiter at once.
func TestPollerNoticesOwnRelease(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newNetwork(t, 1).user("~*", "maxclients=1").Mutex("door")
		held, next := taken(t, m), queued(t, m.Lock)
		time.Sleep(5 * time.Second)
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		next(atOnce)
	})
}

// TestRoundsAreFlat checks that open waits need no more resources after over 10,000 each of health checks and polls.
func TestRoundsAreFlat(t *testing.T) {
	testenv.Long(t)
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer time.Sleep(2 * strayMax)
		defer cl.Close()
		standBy(t, cl, cl, 18)
		after := func(rounds time.Duration) (heap, goroutines int) {
			time.Sleep(rounds * probeEvery)
			var m runtime.MemStats
			runtime.GC()
			runtime.GC() // empties the sync.Pools
			runtime.ReadMemStats(&m)
			return int(m.HeapAlloc), runtime.NumGoroutine()
		}
		heap0, goroutines0 := after(waitMax/probeEvery + 1)
		heap, goroutines := after(10_000)
		t.Logf("heap %d to %d bytes, goroutines %d to %d; %d connections opened, %d health checks, %d requests",
			heap0, heap, goroutines0, goroutines, c.count("CLIENT"), c.count("TIME"), c.count("LOCK.ACQUIRE"))
		if heap > heap0+512<<10 || goroutines > goroutines0+30 || c.count("CLIENT") > 200 {
			t.Error("resources grow")
		}
	})
}
