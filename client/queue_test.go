package client

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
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

// TestOrderOfWaiters checks that the waiters of a client keep their order, and that clients take turns.
func TestOrderOfWaiters(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		a, b := nw.direct().Mutex("door"), nw.direct().Mutex("door")
		g := taken(t, a)
		a1, a2, a3, b1 := queued(t, a.Lock), queued(t, a.Lock), queued(t, a.Lock), queued(t, b.Lock)
		for _, next := range []func(time.Duration) *Grant{a1, b1, a2, a3} {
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
	bubble.Test(t, func(t *testing.T) {
		cl := newNetwork(t, 1).direct()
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
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		cl, rival := nw.direct(), nw.direct()
		s, err := cl.OpenSession(t.Context())
		succeeds(t, "OpenSession", err)
		standBy(t, cl, rival, waitsMax)
		held := taken(t, rival.Mutex("door"))
		queued(t, cl.Mutex("door").Lock)
		deliver := nw.holdBack("request")
		second := queued(t, cl.Mutex("door", WithSession(s), WithOwner("request")).Lock)
		time.Sleep(atOnce)
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		deliver()
		second(2 * pollLast)
	})
}

// TestTimeoutInTheLocalQueue checks that a waiter behind the head tells a held lock from an unavailable cluster.
func TestTimeoutInTheLocalQueue(t *testing.T) {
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

// TestStandbysStarveNoName checks that a client without a free wait connection still gets a free name, a name that it releases itself, and
// one that other clients always queue for.
func TestStandbysStarveNoName(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		cl := nw.direct()
		standBy(t, cl, nw.direct(), 2*waitsMax)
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
		queued(t, cl.Mutex("busy").Lock)(2 * waitShort)
	})
}

// TestAbandonedWaitsLeaveNothing checks that waiters that give up at any place return their slots and queues.
func TestAbandonedWaitsLeaveNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := newNetwork(t, 1).direct()
		var all sync.WaitGroup
		for i := range 2 * waitsMax {
			m := cl.Mutex(fmt.Sprint(i))
			taken(t, m)
			for j := range 4 {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(time.Duration((i+j)%5)*time.Second, cancel)
				all.Go(func() { _, _ = m.Lock(ctx) })
			}
		}
		all.Wait()
		time.Sleep(2 * strayMax)
		q, n := cl.queues, cl.nodes.all[0]
		n.mu.Lock()
		defer n.mu.Unlock()
		if len(q.byKey)+len(q.polling)+n.blocked > 0 || !slices.Equal(q.free, newQueues().free) {
			t.Errorf("%d queues, %d heads, %d connections in use, free slots %v", len(q.byKey), len(q.polling), n.blocked, q.free)
		}
	})
}

// TestRoundsAreFlat checks that open waits need no more resources after over 10,000 each of health checks, polls and short waits.
func TestRoundsAreFlat(t *testing.T) {
	testenv.Long(t)
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer time.Sleep(2 * strayMax)
		defer cl.Close()
		standBy(t, cl, cl, waitsMax+2)
		after := func(rounds time.Duration) (heap, goroutines int) {
			time.Sleep(rounds * probeEvery)
			var m runtime.MemStats
			runtime.GC()
			runtime.GC() // empties the sync.Pools
			runtime.ReadMemStats(&m)
			return int(m.HeapAlloc), runtime.NumGoroutine()
		}
		heap0, goroutines0 := after(waitMax/probeEvery + 1) // each wait has been repeated once
		heap, goroutines := after(10_000)
		t.Logf("heap %d to %d bytes, goroutines %d to %d; %d connections opened, %d health checks, %d requests",
			heap0, heap, goroutines0, goroutines, c.count("HELLO"), c.count("TIME"), c.count("LOCK.ACQUIRE"))
		if heap > heap0+512<<10 || goroutines > goroutines0+30 || c.count("HELLO") > 100 {
			t.Error("resources grow")
		}
	})
}

// TestNewcomersStarveNoWaiter checks that a head that has had a turn gets another, although new heads keep arriving.
func TestNewcomersStarveNoWaiter(t *testing.T) {
	q := newQueues()
	q.free = q.free[:1]
	join := func(name string) *waiter { return q.join(&lockRequest{names: []string{name}}) }
	old, newcomer := join("old"), join("new")
	q.rotate(old)
	for i := 0; old.slot == 0; i++ {
		if i == 2 {
			t.Fatal("new heads take every turn")
		}
		next := join(fmt.Sprint(i))
		q.leave(newcomer, true)
		newcomer = next
	}
}
