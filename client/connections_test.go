package client

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// distant adds d to each round trip of cl.
func distant(cl *Client, d time.Duration) *Client {
	dial := cl.dial
	cl.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		return slowConn{conn, d}, err
	}
	return cl
}

type slowConn struct {
	net.Conn
	delay time.Duration
}

func (c slowConn) Write(b []byte) (int, error) {
	time.Sleep(c.delay)
	return c.Conn.Write(b)
}

// user returns a client whose user has these rules.
func (nw *network) user(rules ...any) *Client {
	_, err := nw.direct().Do(nw.t.Context(), append([]any{"ACL", "SETUSER", "app", "on", ">secret", "+@all", "-@admin"}, rules...)...)
	succeeds(nw.t, "ACL SETUSER", err)
	cl := nw.named(nil)
	cl.opt.Username, cl.opt.Password = "app", "secret"
	return cl
}

// crowd starts n calls of f, none of which may fail. The result waits for them.
func crowd(t *testing.T, n int, f func(i int) error) (wait func()) {
	var all sync.WaitGroup
	var first sync.Once
	for i := range n {
		all.Go(func() {
			if err := f(i); err != nil {
				first.Do(func() { t.Error(err) })
			}
		})
	}
	return all.Wait
}

// holdAll acquires the names 0 to n-1.
func holdAll(t *testing.T, cl *Client, n int) *Grant {
	var names []string
	for i := range n {
		names = append(names, fmt.Sprint(i))
	}
	g, err := cl.MultiLock(names).TryLock(t.Context())
	succeeds(t, "TryLock", err)
	return g
}

// TestWaitersShareConnections checks that a crowd of each kind of waiter gets its turn on a bounded number of connections.
func TestWaitersShareConnections(t *testing.T) {
	for _, names := range []int{1, 61} {
		bubble.Test(t, func(t *testing.T) {
			nw := newNetwork(t, 1)
			cl, held := nw.named(nil), holdAll(t, nw.direct(), names)
			s, err := cl.OpenSession(t.Context())
			succeeds(t, "OpenSession", err)
			wait := crowd(t, 300, func(i int) error {
				name := fmt.Sprint(i % names)
				g, err := []func(context.Context) (*Grant, error){
					cl.Mutex(name).Lock, cl.RWMutex(name).Lock, cl.Semaphore(name, 2).Acquire, cl.MultiLock([]string{name, name + "b"}).Lock,
					cl.Mutex(name, WithSession(s)).Lock, cl.Mutex(name, WithOwner(fmt.Sprint(i))).Lock,
				}[i%6](within(t, time.Minute))
				if err != nil {
					return err
				}
				return g.Unlock(t.Context())
			})
			time.Sleep(3 * time.Second)
			if n := nw.open(0); n > pipelinesMax+1 {
				t.Errorf("%d connections for %d names", n, names)
			}
			succeeds(t, "Unlock", held.Unlock(t.Context()))
			wait()
		})
	}
}

// TestListenersShareAConnection checks that all users of events get their own on one connection, also beside a refused one.
func TestListenersShareAConnection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const each = 30
		nw := newNetwork(t, 1)
		cl, other, ctx := nw.user("~app:*"), nw.direct(), within(t, time.Minute)
		run, err := other.Latch("app:latch").Start(ctx, 1)
		succeeds(t, "Start", err)
		go cl.Election("forbidden").Observe(ctx)(func(Leader, error) bool { return true })
		asked := make(chan int, each*each)
		waits := []func(){
			crowd(t, each, func(int) error { return cl.Latch("app:latch").Wait(ctx) }),
			crowd(t, each, func(int) error { _, err := cl.Barrier("app:gate", each+1).Enter(ctx); return err }),
			crowd(t, each, func(int) error {
				cl.Election("app:boss").Observe(ctx)(func(l Leader, _ error) bool { return l.Value == "" })
				return ctx.Err()
			}),
			crowd(t, each, func(i int) error {
				_, err := cl.Mutex(fmt.Sprint("app:", i), WithAsk(func(string) { asked <- i })).Lock(ctx)
				return err
			}),
		}
		_ = cl.Latch("app:latch").Wait(within(t, 5*time.Second)) // its end must not unsubscribe the others
		if n := nw.open(0); n > pipelinesMax+1 {
			t.Errorf("%d connections", n)
		}
		succeeds(t, "CountDown", run.CountDown(ctx))
		_, err = other.Barrier("app:gate", each+1).Enter(ctx)
		succeeds(t, "Enter", err)
		taken(t, other.Mutex("app:boss", WithNote("me")))
		for _, wait := range waits {
			wait()
		}
		for i := range each {
			_, err = other.Do(ctx, "LOCK.ASK", fmt.Sprint("app:", i))
			time.Sleep(50 * time.Millisecond)
			if len(asked) != 1 || <-asked != i {
				t.Fatalf("holder %d was not the one that was asked: %v", i, err)
			}
		}
		if n, err := other.Do(ctx, "PUBSUB", "NUMPAT"); n != int64(each) {
			t.Errorf("%v patterns for %d holders: %v", n, each, err)
		}
	})
}

// holdSafely holds n locks until the test ends, which fails if a renewal is late.
func holdSafely(t *testing.T, cl *Client, n int) {
	var late atomic.Int64
	t.Cleanup(func() {
		if late.Load() > 0 {
			t.Errorf("%d changes of state", late.Load())
		}
	})
	crowd(t, n, func(i int) error {
		_, err := cl.Mutex(fmt.Sprint("held", i), WithTTL(3*time.Second), WithState(func(State) { late.Add(1) })).Lock(within(t, time.Minute))
		return err
	})()
}

// TestFullQuota checks that waiters get their turn and delay no renewal if the client can open fewer connections than it would use.
func TestFullQuota(t *testing.T) {
	for name, limited := range map[string]func(nw *network) *Client{
		"quota of 1": func(nw *network) *Client { return nw.user("~*", "maxclients=1") },
		"quota of 6": func(nw *network) *Client { return nw.user("~*", "maxclients=6") },
		"open files": func(nw *network) *Client {
			cl := nw.named(nil)
			cl.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				if nw.open(0) >= 3 {
					return nil, syscall.EMFILE
				}
				return nw.dial(ctx, network, addr)
			}
			return cl
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				nw := newNetwork(t, 1)
				cl, rival := distant(limited(nw), time.Millisecond), nw.direct()
				held := holdAll(t, rival, 50)
				holdSafely(t, cl, 50)
				wait := crowd(t, 100, func(i int) error {
					return cl.Mutex(fmt.Sprint(i/2)).Do(within(t, time.Minute), func(context.Context, *Grant) error { return nil })
				})
				time.Sleep(4500 * time.Millisecond)
				_, err := rival.Do(t.Context(), "CLIENT", "KILL", "USER", cmp.Or(cl.opt.Username, "default")) // the waits reconnect first
				succeeds(t, "CLIENT KILL", err)
				time.Sleep(5 * time.Second)
				succeeds(t, "Unlock", held.Unlock(t.Context()))
				wait()
			})
		})
	}
}

// TestWaitsMakeRoomForRenewals checks that a renewal gets a connection if the pool has none, as after a failover, and waits fill the quota.
func TestWaitsMakeRoomForRenewals(t *testing.T) {
	withClient(t, func(t *testing.T, nw *network, cl *Client) {
		holdSafely(t, cl, 1)
		standBy(t, cl, nw.direct(), 4)
		nw.user("maxclients=1")
		n := cl.nodes.all[0]
		n.mu.Lock()
		n.dropConnections()
		n.mu.Unlock()
		time.Sleep(10 * time.Second)
	})
}

// TestRenewalsOfManyLocks checks that neither the number of locks on a distant cluster nor blocking commands of Do delay a renewal.
func TestRenewalsOfManyLocks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := distant(newNetwork(t, 1).direct(), 50*time.Millisecond)
		holdSafely(t, cl, 1000)
		crowd(t, 40, func(int) error { _, err := cl.Do(t.Context(), "BLPOP", "jobs", 1); return err })()
	})
}

// TestConcurrencyOfDo checks that 32 calls of Do run at a time.
func TestConcurrencyOfDo(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := newNetwork(t, 1).direct()
		defer crowd(t, 31, func(int) error { _, err := cl.Do(t.Context(), "BLPOP", "jobs", 2); return err })()
		time.Sleep(atOnce)
		_, err := cl.Do(within(t, atOnce), "LPUSH", "jobs", "job")
		succeeds(t, "LPUSH", err)
	})
}
