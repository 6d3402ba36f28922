package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// eachMode runs f once for each mode of lock, on three addresses of a real node. lock acquires "door" in that mode.
func eachMode(t *testing.T, f func(t *testing.T, nw *network, lock func(context.Context, *Client, ...Option) (*Grant, error))) {
	for mode, lock := range map[string]func(context.Context, *Client, ...Option) (*Grant, error){
		"exclusive": func(ctx context.Context, cl *Client, o ...Option) (*Grant, error) {
			return cl.Mutex("door", o...).Lock(ctx)
		},
		"shared": func(ctx context.Context, cl *Client, o ...Option) (*Grant, error) {
			return cl.RWMutex("door", o...).RLock(ctx)
		},
		"permits": func(ctx context.Context, cl *Client, o ...Option) (*Grant, error) {
			return cl.Semaphore("door", 1, o...).Acquire(ctx)
		},
	} {
		t.Run(mode, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) { f(t, newNetwork(t, 3), lock) })
		})
	}
}

// TestMaxWaitOnAHeldLock checks that the wait ends on time with ErrHeld and leaves nothing behind, and that a release ends it earlier.
func TestMaxWaitOnAHeldLock(t *testing.T) {
	eachMode(t, func(t *testing.T, nw *network, lock func(context.Context, *Client, ...Option) (*Grant, error)) {
		other := nw.direct()
		held := taken(t, other.Mutex("door"))
		for _, d := range []time.Duration{0, time.Microsecond, time.Second, time.Minute} {
			began := time.Now()
			_, err := lock(t.Context(), nw.named(nil), WithMaxWait(d))
			if took := time.Since(began); !errors.Is(err, ErrHeld) || took < d || took >= d+lateFirst {
				t.Errorf("a wait of %v: %v after %v", d, err, took)
			}
			info, err := other.Do(t.Context(), "LOCK.INFO", "door")
			succeeds(t, "LOCK.INFO", err)
			if n := info.(map[any]any)["waiting"]; n != int64(0) {
				t.Errorf("%v waiters after a wait of %v", n, d)
			}
		}
		time.AfterFunc(time.Second, func() { _ = held.Unlock(t.Context()) })
		_, err := lock(within(t, 2*time.Second), nw.named(nil), WithMaxWait(time.Minute))
		succeeds(t, "the wait for a lock that is released", err)
	})
}

// TestMaxWaitGetsItsOwnGrant checks that a grant whose reply was lost doesn't refuse the last request.
func TestMaxWaitGetsItsOwnGrant(t *testing.T) {
	eachMode(t, func(t *testing.T, nw *network, lock func(context.Context, *Client, ...Option) (*Grant, error)) {
		other := nw.direct()
		held := taken(t, other.Mutex("door"))
		time.AfterFunc(990*time.Millisecond, func() {
			nw.fail(hung, 0)
			_ = held.Unlock(t.Context())
		})
		g, err := lock(within(t, 3*time.Second), nw.named(nil), WithMaxWait(time.Second))
		succeeds(t, "the wait", err)
		succeeds(t, "Unlock", g.Unlock(t.Context()))
		_, err = other.Mutex("door").TryLock(t.Context())
		succeeds(t, "TryLock", err)
	})
}

// TestMaxWaitWithoutAQuorum checks that a lock that was held when the cluster failed is not reported as held, and that a free lock is
// granted if the cluster recovers after the wait.
func TestMaxWaitWithoutAQuorum(t *testing.T) {
	eachFault(t, func(t *testing.T, nw *network, how fault) {
		held := taken(t, nw.direct().Mutex("door"))
		time.AfterFunc(900*time.Millisecond, func() { nw.fail(how, 0, 1, 2, 3, 4) })
		_, err := nw.named(nil).Mutex("door", WithMaxWait(time.Second)).Lock(within(t, 10*time.Second))
		if errors.Is(err, ErrHeld) || !errors.Is(err, ErrUnreachable) {
			t.Errorf("the wait ended with %v", err)
		}
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		time.AfterFunc(1500*time.Millisecond, func() { nw.fail("", 0, 1, 2, 3, 4) })
		_, err = nw.named(nil).Mutex("free", WithMaxWait(time.Second)).Lock(within(t, 10*time.Second))
		succeeds(t, "Lock", err)
	})
}

// TestMaxWaitPassesBadNodes checks that the time after which a bad node is left depends on the wait, not on the later deadline of ctx.
func TestMaxWaitPassesBadNodes(t *testing.T) {
	eachFault(t, func(t *testing.T, nw *network, how fault) {
		nw.fail(how, 0, 1)
		began := time.Now()
		_, err := nw.named(nil).Mutex("door", WithMaxWait(time.Second)).Lock(within(t, time.Minute))
		if took := time.Since(began); err != nil || took > 450*time.Millisecond {
			t.Errorf("%v after %v", err, took)
		}
	})
}

// TestMaxWaitReleasesALateGrant checks that a wait that its node executes after the caller got ErrHeld doesn't keep the lock.
func TestMaxWaitReleasesALateGrant(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		held := taken(t, cl.Mutex("door", WithTTL(time.Hour)))
		c.refuse = func(_ string, args []string) string {
			if strings.EqualFold(args[0], "LOCK.ACQUIRE") && slices.Contains(args, "WAIT") {
				time.Sleep(3 * time.Second)
			}
			return ""
		}
		if _, err := cl.Mutex("door", WithTTL(time.Hour), WithMaxWait(time.Second)).Lock(t.Context()); !errors.Is(err, ErrHeld) {
			t.Fatalf("the wait ended with %v", err)
		}
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		time.Sleep(2 * strayMax)
		if h := c.holder("door"); h != "" || c.count("LOCK.ACQUIRE") != 4 {
			t.Errorf("held by %q after %d requests, want a free lock after 4", h, c.count("LOCK.ACQUIRE"))
		}
	})
}
