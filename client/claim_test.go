package client

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

var seedFlag = flag.Uint64("seed", 0, "seed of the random tests, 0 for a new one")

// TestLostReply: promise 6 for a client of several nodes: the request whose reply
// was lost is asked again with the same owner, of another node; one grant comes of it.
func TestLostReply(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		cl := c.client("a", "b")
		defer cl.Close()
		c.swallow = func(node string, args []string) bool { return node == "a" && args[0] == "LOCK.ACQUIRE" }
		for _, wait := range []bool{true, false} {
			m := cl.Mutex(fmt.Sprint("door", wait))
			g, err := m.acquire(context.Background(), wait)
			if err != nil {
				t.Fatal(err)
			}
			if c.holder(m.names[0]) != g.Owner() {
				t.Errorf("held by %q, the grant is of %q", c.holder(m.names[0]), g.Owner())
			}
			if err := g.Unlock(context.Background()); err != nil {
				t.Error(err)
			}
			cl.nodes.mu.Lock()
			cl.nodes.current = nil
			cl.nodes.mu.Unlock()
		}
		if c.tokens != 2 {
			t.Errorf("%d grants for 2 calls", c.tokens)
		}
	})
}

// TestAskedAgain: errors that leave the lock's fate open, or say that nothing was
// executed, are no answers; other errors are.
func TestAskedAgain(t *testing.T) {
	for _, text := range []string{
		"CLUSTERDOWN no leader", "TRYAGAIN busy", "LOADING", "LOADING a log", "WAITLOST the node was out of touch",
		"ERR outcome unknown: x", "ERR lease ended before the grant could be answered", "NOAUTH Authentication required.", "ERR syntax",
	} {
		bubble.Test(t, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			cl := c.client("a", "b")
			defer cl.Close()
			c.refuse = func(node string, args []string) string {
				if node == "a" && strings.HasPrefix(args[0], "LOCK.ACQ") {
					return "-" + text + "\r\n"
				}
				return ""
			}
			g, err := cl.Mutex("door").Lock(context.Background())
			if final := strings.HasPrefix(text, "NOAUTH") || text == "ERR syntax" || text == "LOADING"; final != (err != nil) {
				t.Errorf("%s: %v", text, err)
			}
			if g != nil && g.Unlock(context.Background()) != nil {
				t.Error("not released")
			}
		})
	}
}

// TestFarCluster: a short lease can be had and kept where each round trip takes a good
// part of it.
func TestFarCluster(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		cl := c.client("a", "b")
		defer time.Sleep(time.Second) // the nodes see it late
		defer cl.Close()
		c.refuse = func(_ string, args []string) string {
			if args[0] != "LOCK.CHECK" { // it travels with LOCK.EXTEND
				time.Sleep(150 * time.Millisecond)
			}
			return ""
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		g, err := cl.Mutex("door", WithTTL(time.Second)).TryLock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if err := g.Unlock(ctx); err != nil {
			t.Error(err)
		}
	})
}

// TestGivenUpWait: who stops waiting leaves the line, and nothing is left behind.
func TestGivenUpWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		cl := c.client("a", "b")
		defer cl.Close()
		g := taken(t, cl.Mutex("door"))
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		began := time.Now()
		if _, err := cl.Mutex("door").Lock(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the wait ended with %v", err)
		}
		if d := time.Since(began); d > 5100*time.Millisecond {
			t.Errorf("a wait of 5 s took %v", d)
		}
		time.Sleep(2 * lateFirst)
		if n := c.waitingFor("door"); n != 0 {
			t.Errorf("%d still wait", n)
		}
		if err := g.Unlock(context.Background()); err != nil {
			t.Error(err)
		}
		if h := c.holder("door"); h != "" {
			t.Errorf("held by %q, who has given up", h)
		}
	})
}

// TestCancelledWithCause: the error is the Context's own and the cause.
func TestCancelledWithCause(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		g := taken(t, cl.Mutex("door"))
		defer g.Unlock(context.Background())
		ctx, cancel := context.WithCancelCause(context.Background())
		enough := errors.New("enough")
		time.AfterFunc(time.Second, func() { cancel(enough) })
		if _, err := cl.Mutex("door").Lock(ctx); !errors.Is(err, enough) || !errors.Is(err, context.Canceled) {
			t.Errorf("the wait ended with %v", err)
		}
	})
}

// TestUnreachable: who gives up is told whether there was a cluster to ask, and what
// never reached one leaves nothing to clean up.
func TestUnreachable(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		cl := c.client("a", "b")
		var leaderless atomic.Bool
		c.refuse = func(string, []string) string {
			if !leaderless.Load() {
				return ""
			}
			time.Sleep(3 * time.Second)
			return "-CLUSTERDOWN no leader\r\n"
		}
		g := taken(t, cl.Mutex("door"))
		try := func() error {
			ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
			defer cancel()
			_, err := cl.Mutex("door").Lock(ctx)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("the wait ended with %v", err)
			}
			return err
		}
		if err := try(); errors.Is(err, ErrUnreachable) {
			t.Errorf("a wait in line ended with %v", err)
		}
		leaderless.Store(true)
		if err := try(); !errors.Is(err, ErrUnreachable) {
			t.Errorf("without a leader the wait ended with %v", err)
		}
		leaderless.Store(false)
		if err := g.Unlock(context.Background()); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * strayMax) // for what the first one cleans up
		c.nodes["a"].kill()
		c.nodes["b"].kill()
		time.Sleep(idleMax) // of a pipe the driver can't see that it is closed
		if err := try(); !errors.Is(err, ErrUnreachable) {
			t.Errorf("without a node the wait ended with %v", err)
		}
		began := time.Now()
		if err := cl.Close(); err != nil || time.Since(began) > 0 {
			t.Errorf("closed after %v: %v", time.Since(began), err)
		}
		time.Sleep(2 * time.Second) // the driver's goroutines see it late
	})
}

// TestNoLeaderIsTold: also who ends while a node is asked once more learns what it said before.
func TestNoLeaderIsTold(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		c.refuse = func(string, []string) string {
			time.Sleep(3 * time.Second)
			return "-CLUSTERDOWN no leader\r\n"
		}
		for wait := 5 * time.Second; wait < 20*time.Second; wait += time.Second {
			ctx, cancel := context.WithTimeout(context.Background(), wait)
			if _, err := cl.Mutex("door").TryLock(ctx); !errors.Is(err, ErrUnreachable) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("after %v: %v", wait, err)
			}
			cancel()
		}
		cl.Close()
		time.Sleep(time.Minute) // for what the node still thinks about
	})
}

// TestCommandThatCantBeSent: what the driver can't send to one node is not tried on the others
// until ctx ends, which it may never do.
func TestCommandThatCantBeSent(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := newCluster(t, "a", "b").client("a", "b")
		defer cl.Close()
		for _, args := range [][]any{nil, {"SET", "door", struct{}{}}} {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			if _, err := cl.Do(ctx, args...); err == nil || ctx.Err() != nil {
				t.Errorf("%v: %v", args, err)
			}
			cancel()
		}
	})
}

// TestGivenUpGrant: a lock that was granted to somebody who had stopped asking is
// released, also when the node executes the request late.
func TestGivenUpGrant(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		cl := c.client("a", "b")
		defer cl.Close()
		c.nodes["a"].stop()
		c.nodes["b"].stop()
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if g, err := cl.Mutex("door").TryLock(ctx); err == nil {
			t.Fatalf("granted %v by a node that stands still", g.Token())
		}
		c.nodes["b"].cont()
		time.Sleep(1500 * time.Millisecond)
		c.nodes["a"].cont()
		time.Sleep(10 * time.Second)
		if h := c.holder("door"); h != "" {
			t.Errorf("held by %q, who has given up", h)
		}
	})
}

// TestLongWait: a wait longer than the lease ends with a full lease, counted from
// an extension that was sent after the grant.
func TestLongWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		first := taken(t, cl.Mutex("door"))
		got := make(chan *Grant)
		go func() { got <- taken(t, cl.Mutex("door", WithTTL(2*time.Second))) }()
		time.Sleep(time.Minute)
		if err := first.Unlock(context.Background()); err != nil {
			t.Fatal(err)
		}
		g := <-got
		if left := g.Left(); left < 1800*time.Millisecond || !time.Now().Add(left).Before(c.until("door")) {
			t.Errorf("%v are left of a lease of 2 s", left)
		}
		if g.Token() <= first.Token() {
			t.Errorf("token %d after %d", g.Token(), first.Token())
		}
		if err := g.Unlock(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// TestWaitMovesOn: the node that somebody waits on dies, or stands still; another
// one grants.
func TestWaitMovesOn(t *testing.T) {
	for _, fault := range []func(n *fakeNode){(*fakeNode).kill, (*fakeNode).stop} {
		bubble.Test(t, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			cl, other := c.client("a", "b"), c.client("b")
			defer cl.Close()
			defer other.Close()
			held := taken(t, other.Mutex("door", WithTTL(time.Minute)))
			got := make(chan *Grant)
			go func() { got <- taken(t, cl.Mutex("door", WithTTL(time.Minute))) }()
			time.Sleep(time.Second)
			fault(c.nodes["a"])
			time.Sleep(30 * time.Second)
			if err := held.Unlock(context.Background()); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			g := <-got
			if d := time.Since(began); d > time.Second {
				t.Errorf("granted after %v", d)
			}
			if c.holder("door") != g.Owner() {
				t.Errorf("held by %q, the grant is of %q", c.holder("door"), g.Owner())
			}
			if err := g.Unlock(context.Background()); err != nil {
				t.Error(err)
			}
			if n := c.nodes["a"]; n.hung != nil {
				n.cont()
			}
		})
	}
}

// TestUnlockWithoutAnswer: releasing goes on when nobody waits for it any more.
func TestUnlockWithoutAnswer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		g := taken(t, cl.Mutex("door", WithTTL(time.Hour)))
		c.nodes["a"].kill()
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if err := g.Unlock(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Unlock without a cluster: %v", err)
		}
		if err := g.Unlock(ctx); !errors.Is(err, ErrReleased) {
			t.Errorf("Unlock again: %v", err)
		}
		time.Sleep(5 * time.Second)
		c.nodes["a"].start()
		time.Sleep(time.Second)
		if h := c.holder("door"); h != "" {
			t.Errorf("still held by %q", h)
		}
	})
}

// TestClosedClientReleasesNothing: both ways to release say so at once.
func TestClosedClientReleasesNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		now, later := taken(t, cl.Mutex("door")), taken(t, cl.Mutex("window"))
		if err := cl.Close(); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
		defer cancel()
		if err := now.Unlock(ctx); !errors.Is(err, ErrClosed) {
			t.Errorf("Unlock: %v", err)
		}
		if err := later.UnlockAfter(ctx, time.Minute); !errors.Is(err, ErrClosed) {
			t.Errorf("UnlockAfter: %v", err)
		}
	})
}

// TestOnceAtLeast: the name stays held for as long as asked, from the start of the job.
func TestOnceAtLeast(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		job := cl.Once("nightly", WithAtLeast(5*time.Minute), WithTTL(time.Minute))
		runs := 0
		run := func(context.Context, *Grant) error { runs++; time.Sleep(10 * time.Second); return nil }
		began := time.Now()
		for time.Since(began) < 299*time.Second {
			if _, err := job.Do(context.Background(), run); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if runs != 1 {
			t.Errorf("ran %d times within 5 minutes", runs)
		}
		time.Sleep(2 * time.Second)
		if ran, err := job.Do(context.Background(), run); !ran || err != nil {
			t.Errorf("5 minutes later: %v %v", ran, err)
		}
	})
}
