package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// states keeps what a callback was told.
type states struct {
	mu  sync.Mutex
	all []string
}

func (s *states) told(st State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, st.String())
}

func (s *states) check(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.all, want) {
		t.Errorf("the callback was told %q, want %q", s.all, want)
	}
}

func taken(t *testing.T, m *Mutex) *Grant {
	t.Helper()
	g, err := m.Lock(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// TestRenewedWhileHeld: a lock is held for many leases, and nothing renews it
// after Unlock.
func TestRenewedWhileHeld(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		var s states
		g := taken(t, cl.Mutex("door", WithTTL(3*time.Second), WithState(s.told)))
		for range 100 {
			time.Sleep(time.Second)
			if g.Context().Err() != nil || g.State() != Safe || c.holder("door") != g.Owner() {
				t.Fatalf("not held any more: %v, %v", context.Cause(g.Context()), g.State())
			}
		}
		if n := c.count("LOCK.EXTEND"); n < 90 || n > 110 {
			t.Errorf("renewed %d times in 100 s with a lease of 3 s, want about every second", n)
		}
		// The clock stands where a renewal is due: it may be on its way.
		synctest.Wait()
		before := c.count("LOCK.EXTEND")
		if err := g.Unlock(context.Background()); err != nil {
			t.Fatal(err)
		}
		if !errors.Is(context.Cause(g.Context()), ErrReleased) || c.holder("door") != "" {
			t.Errorf("after Unlock: cause %v, holder %q", context.Cause(g.Context()), c.holder("door"))
		}
		time.Sleep(time.Minute)
		if n := c.count("LOCK.EXTEND"); n != before {
			t.Errorf("renewed %d times after Unlock", n-before)
		}
		s.check(t)
	})
}

// TestRenewedUntilTheFunctionReturns: a shutdown ends the caller's context, and the function takes several
// leases to return. The lock stays its own until then.
func TestRenewedUntilTheFunctionReturns(t *testing.T) {
	type work = func(ctx context.Context, g *Grant) error
	for name, do := range map[string]func(cl *Client, ctx context.Context, f work) error{
		"Mutex": func(cl *Client, ctx context.Context, f work) error {
			return cl.Mutex("door", WithTTL(time.Second)).Do(ctx, f)
		},
		"Once": func(cl *Client, ctx context.Context, f work) error {
			_, err := cl.Once("door", WithTTL(time.Second)).Do(ctx, f)
			return err
		},
	} {
		bubble.Test(t, func(t *testing.T) {
			c := newCluster(t, "a")
			cl := c.client("a")
			defer cl.Close()
			enough := errors.New("enough")
			ctx, shutdown := context.WithCancelCause(context.WithValue(context.Background(), t, "kept"))
			time.AfterFunc(time.Second, func() { shutdown(enough) })
			began := time.Now()
			err := do(cl, ctx, func(ctx context.Context, g *Grant) error {
				<-ctx.Done()
				if took := time.Since(began); took != time.Second || !errors.Is(context.Cause(ctx), enough) || ctx.Value(t) != "kept" {
					t.Errorf("%s: told to stop after %v because of %v", name, took, context.Cause(ctx))
				}
				for range 50 {
					time.Sleep(100 * time.Millisecond)
					if c.holder("door") != g.Owner() || g.State() != Safe {
						t.Fatalf("%s: after %v the lock is %q's, %v", name, time.Since(began), c.holder("door"), g.State())
					}
				}
				return nil
			})
			if err != nil || c.holder("door") != "" {
				t.Errorf("%s: %v, and then the lock is %q's", name, err, c.holder("door"))
			}
			late, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if err := do(cl, late, func(ctx context.Context, _ *Grant) error { <-ctx.Done(); return ctx.Err() }); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: after a deadline the error is %v", name, err)
			}
		})
	}
}

// TestContextEndsFirst: promise 2 for a holder: when the cluster can't be reached,
// the Context ends before the lease does, and the states say why.
func TestContextEndsFirst(t *testing.T) {
	for _, ttl := range []time.Duration{MinTTL, time.Second, 30 * time.Second, 10 * time.Minute} {
		bubble.Test(t, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			cl := c.client("a", "b")
			defer cl.Close()
			var s states
			g := taken(t, cl.Mutex("door", WithTTL(ttl), WithState(s.told)))
			time.Sleep(2 * ttl)
			synctest.Wait() // a renewal may be due at this instant
			end := c.until("door")
			for _, n := range c.nodes {
				n.stop()
			}
			<-g.Context().Done()
			early := time.Until(end)
			if least := ttl/500 + marginMin; early < least || early > ttl/3 {
				t.Errorf("a lease of %v: the Context ended %v before it, want %v at least", ttl, early, least)
			}
			if !errors.Is(context.Cause(g.Context()), ErrExpired) || !errors.Is(context.Cause(g.Context()), ErrLost) {
				t.Errorf("the cause is %v", context.Cause(g.Context()))
			}
			s.check(t, "in jeopardy", "lost")
			for _, n := range c.nodes {
				n.cont()
			}
		})
	}
}

// TestJeopardyPasses: the cluster comes back in time, and the lock was held throughout.
func TestJeopardyPasses(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		cl := c.client("a", "b")
		defer cl.Close()
		var s states
		g := taken(t, cl.Mutex("door", WithTTL(10*time.Second), WithState(s.told)))
		c.nodes["a"].kill()
		c.nodes["b"].kill()
		time.Sleep(7 * time.Second)
		if g.State() != Jeopardy || g.Context().Err() != nil {
			t.Errorf("without a cluster: %v, %v", g.State(), g.Context().Err())
		}
		c.nodes["b"].start()
		time.Sleep(time.Second)
		if g.State() != Safe {
			t.Errorf("the cluster is back: %v", g.State())
		}
		time.Sleep(time.Minute)
		s.check(t, "in jeopardy", "safe")
		if err := g.Unlock(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// TestCountedFromSending: a slow reply takes from the lease, it doesn't lengthen it.
func TestCountedFromSending(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		c.refuse = func(_ string, args []string) string {
			if strings.HasPrefix(args[0], "LOCK.") {
				time.Sleep(time.Second)
			}
			return ""
		}
		g, err := cl.Mutex("door", WithTTL(30*time.Second), WithoutRenewal()).TryLock(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		if left, most := g.Left(), 29*time.Second-60*time.Millisecond-time.Second; left > most {
			t.Errorf("%v are left, want %v at most", left, most)
		}
		if end := time.Now().Add(g.Left()); !end.Before(c.until("door")) {
			t.Error("the holder counts past the lease")
		}
		c.refuse = nil
		if err := g.Unlock(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// TestLostLock: who is told that the lease is gone ends at once, and Unlock says so.
func TestLostLock(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		var s states
		g := taken(t, cl.Mutex("door", WithTTL(3*time.Second), WithState(s.told)))
		c.take("door")
		if err := g.Confirm(context.Background()); !errors.Is(err, ErrLost) {
			t.Errorf("Confirm: %v", err)
		}
		if err := g.Unlock(context.Background()); !errors.Is(err, ErrLost) {
			t.Errorf("Unlock: %v", err)
		}
		g = taken(t, cl.Mutex("door", WithTTL(3*time.Second)))
		c.take("door")
		<-g.Context().Done()
		if cause := context.Cause(g.Context()); cause != ErrLost {
			t.Errorf("the cause is %v", cause)
		}
		if err := g.Extend(context.Background()); !errors.Is(err, ErrLost) {
			t.Errorf("Extend: %v", err)
		}
		s.check(t, "lost")
	})
}

// TestStoppedHolder: a process that stood still sees the end of its Context before
// any timer has fired.
func TestStoppedHolder(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		var jump atomic.Int64
		began := time.Now()
		cl.now = func() time.Duration { return time.Since(began) + time.Duration(jump.Load()) }
		g := taken(t, cl.Mutex("door", WithTTL(3*time.Second)))
		ctx := g.Context()
		jump.Store(int64(3 * time.Second))
		if ctx.Err() == nil {
			t.Error("the lease has run out, and Err is nil")
		}
		select {
		case <-ctx.Done():
		default:
			t.Error("the lease has run out, and Done is open")
		}
		if g.Left() != 0 || g.State() != Lost {
			t.Errorf("left %v, %v", g.Left(), g.State())
		}
		g = taken(t, cl.Mutex("window", WithTTL(3*time.Second)))
		jump.Store(int64(6 * time.Second))
		select {
		case <-g.Context().Done():
		default:
			t.Error("the lease has run out, and Done is open")
		}
	})
}

// TestAtMost: work that hangs is not renewed for ever.
func TestAtMost(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		g := taken(t, cl.Mutex("door", WithTTL(3*time.Second), WithAtMost(time.Minute)))
		began := time.Now()
		<-g.Context().Done()
		if held := time.Since(began); held != time.Minute || !errors.Is(context.Cause(g.Context()), ErrTooLong) {
			t.Errorf("held for %v: %v", held, context.Cause(g.Context()))
		}
		if d := g.Grace(); d != 3*time.Second/marginPart {
			t.Errorf("a grace of %v", d)
		}
		time.Sleep(3 * time.Second)
		if h := c.holder("door"); h != "" {
			t.Errorf("still held by %q", h)
		}
	})
}

// TestGraceAfterUnlock: there is none, since another may have the lock.
func TestGraceAfterUnlock(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		g := taken(t, cl.Mutex("door"))
		if err := g.Unlock(context.Background()); err != nil || g.Grace() != 0 {
			t.Errorf("a grace of %v after Unlock: %v", g.Grace(), err)
		}
	})
}

// TestConfirm: it never says that a lock is held of which the Context has ended, and
// says why it has.
func TestConfirm(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		ctx := context.Background()
		g := taken(t, cl.Mutex("door", WithAtMost(time.Second)))
		if err := g.Confirm(ctx); err != nil {
			t.Error(err)
		}
		<-g.Context().Done()
		if err := g.Confirm(ctx); !errors.Is(err, ErrTooLong) {
			t.Errorf("after WithAtMost: %v", err)
		}
		if err := g.Unlock(ctx); err != nil {
			t.Error(err)
		}
		g = taken(t, cl.Mutex("door"))
		if err := errors.Join(g.Confirm(ctx), g.Unlock(ctx)); err != nil {
			t.Error(err)
		}
		if err := g.Confirm(ctx); !errors.Is(err, ErrReleased) {
			t.Errorf("after Unlock: %v", err)
		}
		g = taken(t, cl.Mutex("door"))
		c.take("door")
		if err := g.Confirm(ctx); err != ErrLost || g.Context().Err() == nil {
			t.Errorf("of a lock that was broken: %v", err)
		}
	})
}

// TestClosedClient: Close ends every Context and wait.
func TestClosedClient(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		g := taken(t, cl.Mutex("door"))
		waited := make(chan error)
		go func() {
			_, err := cl.Mutex("door").Lock(context.Background())
			waited <- err
		}()
		synctest.Wait()
		if err := cl.Close(); err != nil {
			t.Fatal(err)
		}
		<-g.Context().Done()
		if err := <-waited; !errors.Is(err, ErrClosed) || !errors.Is(context.Cause(g.Context()), ErrClosed) {
			t.Errorf("the wait ended with %v, the Context with %v", err, context.Cause(g.Context()))
		}
		if n := c.waitingFor("door"); n != 0 {
			t.Errorf("%d still wait", n)
		}
		if _, err := cl.Mutex("x").TryLock(context.Background()); !errors.Is(err, ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

// TestOptionsThatMakeNoSense are refused before anything is sent.
func TestOptionsThatMakeNoSense(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		ctx := context.Background()
		for i, bad := range []interface {
			TryLock(context.Context) (*Grant, error)
		}{
			cl.Mutex("x", WithTTL(time.Millisecond)), cl.Mutex("x", WithTTL(time.Second+1)), cl.Mutex("x", WithMargin(time.Hour)),
			cl.Mutex("x", WithNote(strings.Repeat("n", NoteMax+1))), cl.Mutex("x", WithDelay(-1)), cl.MultiLock(nil),
			cl.MultiLock([]string{"a", "a"}), cl.MultiLock([]string{"a"}, WithNote("n")),
		} {
			if _, err := bad.TryLock(ctx); err == nil {
				t.Errorf("case %d was not refused", i)
			}
		}
		if _, err := cl.Semaphore("x", 0).TryAcquire(ctx); err == nil {
			t.Error("a semaphore without permits was not refused")
		}
		if n := c.count("LOCK.ACQUIRE"); n != 0 {
			t.Errorf("%d requests were sent", n)
		}
	})
	for _, addrs := range [][]string{{}, {""}, {"unix:"}, {"6379"}, {"h:1", "h:"}, {"http://h:1"}} {
		if _, err := New(addrs...); err == nil {
			t.Errorf("New(%q) was not refused", addrs)
		}
	}
}

// TestDoUnlocksAfterPanic: and hands the panic on.
func TestDoUnlocksAfterPanic(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		func() {
			defer func() {
				if r := recover(); fmt.Sprint(r) != "boom" {
					t.Errorf("recovered %v", r)
				}
			}()
			_ = cl.Mutex("door").Do(context.Background(), func(context.Context, *Grant) error { panic("boom") })
		}()
		if h := c.holder("door"); h != "" {
			t.Errorf("still held by %q", h)
		}
		ctx, cancel := context.WithCancel(context.Background())
		err := cl.Mutex("door").Do(ctx, func(ctx context.Context, g *Grant) error {
			cancel()
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, context.Canceled) || c.holder("door") != "" {
			t.Errorf("cancelled work: %v, held by %q", err, c.holder("door"))
		}
	})
}
