package client

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// TestReentrance: P1. Grants of one owner exist together, each with its renewal, and the last one to be unlocked frees the lock,
// whichever replies are lost.
func TestReentrance(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		cl := c.client("a", "b")
		defer cl.Close()
		c.swallow = func(node string, args []string) bool {
			return node == "a" && len(args[0]) > 4 && args[0][:5] == "LOCK."
		}
		backToFirst := func() { // whose replies are lost
			cl.nodes.mu.Lock()
			defer cl.nodes.mu.Unlock()
			cl.nodes.current = nil
		}
		m := cl.Mutex("door", WithOwner("request"))
		outer := taken(t, m)
		backToFirst()
		inner := taken(t, cl.Mutex("door", WithOwner("request"), WithTTL(time.Second)))
		if inner.Token() != outer.Token() || c.holder("door") != "request" {
			t.Errorf("tokens %d and %d of %q", outer.Token(), inner.Token(), c.holder("door"))
		}
		if _, err := cl.Mutex("door").TryLock(t.Context()); !errors.Is(err, ErrHeld) {
			t.Errorf("another owner: %v", err)
		}
		time.Sleep(2 * DefaultTTL)
		backToFirst()
		if err := outer.Unlock(context.Background()); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * DefaultTTL) // strays of the first Unlock are released meanwhile
		if inner.State() != Safe || c.holder("door") != "request" {
			t.Errorf("%v, and the lock is held by %q", inner.State(), c.holder("door"))
		}
		if err := inner.Unlock(context.Background()); err != nil {
			t.Error(err)
		}
		if h := c.holder("door"); h != "" {
			t.Errorf("still held by %q", h)
		}
	})
}
