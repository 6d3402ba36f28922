package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/bubble"
)

// What services do with a client: many locks at once, many in a row, and grants that they let go of
// in ways of their own.

// TestCrowd: of many who ask at once each asks once, however short its lease: who has yet to get a
// connection doesn't take the node for dead.
func TestCrowd(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		cl := distant(c.client("a", "b"), 20*time.Millisecond)
		defer cl.Close()
		const crowd = 25 * requestsMax
		var all sync.WaitGroup
		for i := range crowd {
			all.Go(func() {
				g, err := cl.Mutex(fmt.Sprint("door", i), WithTTL(500*time.Millisecond)).TryLock(context.Background())
				if err == nil {
					err = g.Unlock(context.Background())
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if n := c.count("LOCK.ACQUIRE"); n != crowd {
			t.Errorf("%d requests for %d locks", n, crowd)
		}
	})
}

// TestLocksShareAConnection: one lock after the other doesn't make one connection after the other.
func TestLocksShareAConnection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		for range 100 {
			if err := taken(t, cl.Mutex("door")).Unlock(context.Background()); err != nil {
				t.Fatal(err)
			}
		}
		if n := c.count("HELLO"); n > 4 {
			t.Errorf("%d connections for locks that never overlapped", n)
		}
	})
}

// TestGrantOutlivesItsVariable: who leads until a channel says otherwise, or holds a lock as
// long as the process runs, has no more use for the Grant. The garbage collector takes no lock.
func TestGrantOutlivesItsVariable(t *testing.T) {
	c := newCluster(t, "a")
	cl := c.client("a")
	defer cl.Close()
	done := taken(t, cl.Mutex("door", WithTTL(time.Hour))).Context().Done()
	// Cleanups run in no order, so that of one object alone says little of another's.
	for range 100 {
		collected := make(chan struct{})
		runtime.AddCleanup(new([64]byte), func(c chan struct{}) { close(c) }, collected)
		runtime.GC()
		<-collected
	}
	select {
	case <-done:
		t.Error("the lock was lost with the last reference to its Grant")
	default:
	}
}

// TestUnlockWithOwnContext: inside of Do, and wherever work runs under the grant's Context, that is the one at hand.
func TestUnlockWithOwnContext(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		for name, release := range map[string]func(*Grant, context.Context) error{
			"Unlock":      (*Grant).Unlock,
			"UnlockAfter": func(g *Grant, ctx context.Context) error { return g.UnlockAfter(ctx, time.Millisecond) },
		} {
			err := cl.Mutex("door").Do(context.Background(), func(ctx context.Context, g *Grant) error {
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				err := release(g, ctx)
				time.Sleep(time.Millisecond)
				if h := c.holder("door"); h != "" {
					t.Errorf("%s: still held by %q", name, h)
				}
				return err
			})
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// TestRefusedCertificate: where no connection comes about nothing was sent, and there is nothing to
// clean up that Close would wait for.
func TestRefusedCertificate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl, err := Open(Options{Addresses: []string{"a"}, Dial: func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("tls: failed to verify certificate")
		}})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if _, err := cl.Mutex("door").TryLock(ctx); !errors.Is(err, ErrUnreachable) {
			t.Error(err)
		}
		began := time.Now()
		if err := cl.Close(); err != nil || time.Since(began) > 0 {
			t.Errorf("closed after %v: %v", time.Since(began), err)
		}
	})
}

// TestUnlockOfADeadCluster: a program that ends isn't held up for ever by a lock that it has lost.
func TestUnlockOfADeadCluster(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer time.Sleep(2 * time.Second) // the driver's goroutines see it late
		defer cl.Close()
		g := taken(t, cl.Mutex("door", WithTTL(10*time.Second)))
		c.nodes["a"].kill()
		began := time.Now()
		if err := g.Unlock(context.Background()); !errors.Is(err, ErrLost) || time.Since(began) > 10*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// TestUsernameWithoutPassword checks that a client with a user name alone works on a cluster without users, as in the first release.
func TestUsernameWithoutPassword(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := serve(t).client()
		defer cl.Close()
		cl.opt.Username = "app"
		r := redis.NewClient(cl.nodes.all[0].options(1))
		defer r.Close()
		if got, err := r.Do(context.Background(), "acl", "whoami").Text(); got != "default" {
			t.Errorf("the user is %q, %v", got, err)
		}
	})
}
