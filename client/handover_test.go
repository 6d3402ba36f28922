package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/seed"
)

// away adds a round trip to the connections of cl, half in each direction. Unlike with distant, the delays of several writes overlap.
func away(cl *Client, roundTrip time.Duration) *Client {
	carry := func(to, from net.Conn) {
		for before, b := context.Context(nil), make([]byte, 16<<10); ; {
			n, err := from.Read(b)
			data, earlier := bytes.Clone(b[:n]), before
			written, done := context.WithCancel(context.Background())
			time.AfterFunc(roundTrip/2, func() {
				defer done()
				if earlier != nil {
					<-earlier.Done()
				}
				if err != nil {
					to.Close()
				}
				to.Write(data)
			})
			before = written
			if err != nil {
				return
			}
		}
	}
	dial := cl.dial
	cl.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		near, far := net.Pipe()
		go carry(conn, far)
		go carry(far, conn)
		return near, nil
	}
	return cl
}

func work(d time.Duration) func(context.Context, *Grant) error {
	return func(context.Context, *Grant) error { time.Sleep(d); return nil }
}

// TestOwnHandover checks that the next waiter of the same client has the lock when Unlock returns, and overtakes no other client.
func TestOwnHandover(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		cl := away(nw.direct(), 100*time.Millisecond)
		s, err := cl.OpenSession(t.Context())
		succeeds(t, "OpenSession", err)
		for _, lock := range []func(context.Context) (*Grant, error){
			cl.Mutex("door").Lock, cl.Mutex("door", WithSession(s)).Lock, cl.MultiLock([]string{"door", "bell"}).Lock, cl.Semaphore("door", 1).Acquire,
		} {
			var waiters []func(time.Duration) *Grant
			for _, next := range []func(context.Context) (*Grant, error){lock, lock, nw.direct().Mutex("door").Lock, lock, lock} {
				waiters = append(waiters, queued(t, next))
				time.Sleep(time.Second)
			}
			for i, limit := range []time.Duration{0, 0, 0, 150 * time.Millisecond, 0} {
				succeeds(t, "Unlock", waiters[i](limit+atOnce).Unlock(t.Context()))
			}
		}
	})
}

// TestHandoverLeavesNothing checks that a waiter that gives up at any moment of a handover passes the lock on, also if the reply is lost.
func TestHandoverLeavesNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		m, rival := away(nw.direct(), 4*time.Millisecond).Mutex("door"), nw.direct().Mutex("door")
		for _, lost := range []string{"no reply", "LOCK.RELEASE"} {
			nw.loseOnce(lost)
			for offset := -3 * time.Millisecond; offset < 8*time.Millisecond; offset += time.Millisecond {
				held := taken(t, m)
				ctx, cancel := context.WithCancel(t.Context())
				go m.Do(ctx, work(0))
				time.Sleep(2 * atOnce)
				next := queued(t, rival.Lock)
				time.AfterFunc(atOnce+offset, cancel)
				time.Sleep(atOnce)
				succeeds(t, "Unlock", held.Unlock(t.Context()))
				succeeds(t, "Unlock", next(5*atOnce).Unlock(t.Context()))
			}
		}
	})
}

// TestCloseAfterHandover checks that Unlock and Close leave no lock behind, and that Close takes none from running work.
func TestCloseAfterHandover(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		for _, d := range []time.Duration{0, handedOverMax / 2, closeMax} {
			cl, name := away(nw.direct(), 20*time.Millisecond), d.String()
			held := taken(t, cl.Mutex(name))
			go cl.Mutex(name).Do(t.Context(), work(d))
			time.Sleep(time.Second)
			succeeds(t, "Unlock", held.Unlock(t.Context()))
			time.Sleep(time.Millisecond)
			cl.Close()
			if n, err := nw.direct().Do(t.Context(), "EXISTS", name); err != nil || (n == int64(1)) != (d == closeMax) {
				t.Errorf("work of %v: EXISTS returns %v, %v", d, n, err)
			}
		}
	})
}

// TestStallShortensNoWait checks that many requests that were slow together don't count as a long round trip.
func TestStallShortensNoWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		cl, rival := withSlowJoins(nw.direct()), nw.direct()
		held := taken(t, rival.Mutex("door"))
		queued(t, cl.Mutex("door").Lock)
		standBy(t, cl, rival, 1)
		for range 20 {
			queued(t, cl.Mutex("door").Lock)
		}
		time.Sleep(time.Second)
		go cl.Mutex("door").Lock(within(t, 3*time.Second))
		joins := nw.count("LOCK.ACQUIRE")
		time.Sleep(3*time.Second - atOnce)
		if joins() > 1 {
			t.Errorf("the waiter for %s has left the queue early", held.Names())
		}
	})
}

// TestShortLeaseFarAway checks that waiters settle in the queue although their first attempts time out.
func TestShortLeaseFarAway(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		held, m := taken(t, nw.direct().Mutex("door")), away(nw.direct(), 250*time.Millisecond).Mutex("door", WithTTL(900*time.Millisecond))
		waiters := []func(time.Duration) *Grant{queued(t, m.Lock)}
		time.Sleep(10 * time.Second)
		for range 10 {
			waiters = append(waiters, queued(t, m.Lock))
		}
		time.Sleep(5 * time.Second)
		if info, err := held.request.c.Do(t.Context(), "LOCK.INFO", "door"); err != nil || info.(map[any]any)["waiting"] != int64(len(waiters)) {
			t.Errorf("%v, %v", info, err)
		}
		joins := nw.count("LOCK.ACQUIRE")
		time.Sleep(5 * time.Second)
		if joins() > 0 {
			t.Errorf("%d further joins", joins())
		}
	})
}

// TestDelayedOffer checks that an offer that arrives after its waiter has had the lock acquires nothing.
func TestDelayedOffer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		m := nw.direct().Mutex("door")
		held, next, deliver := taken(t, m), queued(t, m.Lock), nw.holdBack("LOCK.RELEASE")
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		succeeds(t, "Unlock", next(atOnce).Unlock(t.Context()))
		time.Sleep(2 * strayMax)
		deliver()
		taken(t, m)
	})
}

// TestHandoverBesideJoins checks that neither a notice nor the acquire after it waits for another command on the connection for waits.
func TestHandoverBesideJoins(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		cl, rival := withSlowJoins(nw.direct()), nw.direct()
		held, next := taken(t, rival.Mutex("door")), queued(t, cl.Mutex("door").Lock)
		time.Sleep(probeEvery - 2*atOnce)
		standBy(t, cl, rival, 1)
		time.Sleep(2 * atOnce) // the poll ends
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		next(atOnce)
	})
}

// withSlowJoins delays the joins of standbys, and so all commands behind them.
func withSlowJoins(cl *Client) *Client {
	dial := cl.dial
	cl.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		return slowJoins{conn}, err
	}
	return cl
}

type slowJoins struct{ net.Conn }

func (c slowJoins) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("standby")) && bytes.Contains(b, []byte("ASYNC")) {
		time.Sleep(time.Second)
	}
	return c.Conn.Write(b)
}

// TestOverload checks the grants for random arrivals and deadlines, at up to four times the capacity of one for each work and two round trips.
func TestOverload(t *testing.T) {
	testenv.Long(t)
	s := seed.New(t, 0)
	for _, c := range []struct {
		roundTrip, work time.Duration
		clients         int
	}{{10 * time.Millisecond, 0, 8}, {150 * time.Millisecond, 0, 1}, {150 * time.Millisecond, 100 * time.Millisecond, 4}} {
		for _, maxWait := range []bool{false, true} {
			bubble.Test(t, func(t *testing.T) {
				nw, rng := newNetwork(t, 1), rand.New(rand.NewPCG(s, 0))
				var clients []*Client
				for range c.clients {
					clients = append(clients, away(nw.direct(), c.roundTrip))
				}
				for _, load := range []int{4, 2, 1} {
					part := overload(t, rng, clients, c.work+2*c.roundTrip, c.work, load, maxWait)
					t.Logf("%+v, WithMaxWait %v, load %d: %.2f of the capacity", c, maxWait, load, part)
					if part < 0.7 {
						t.Error("too few grants")
					}
				}
			})
		}
	}
}

// overload returns the grants for each cycle. The deadlines are 5 to 10 cycles.
func overload(t *testing.T, rng *rand.Rand, clients []*Client, cycle, d time.Duration, load int, maxWait bool) float64 {
	const cycles = 100
	var all sync.WaitGroup
	var grants atomic.Int64
	end := time.Now().Add(cycles * cycle)
	for i := range load * cycles {
		// Each five cycles have the same number of arrivals, so that no seed leaves the lock idle.
		arrival := time.Duration((float64(i/(5*load)) + rng.Float64()) * float64(5*cycle))
		cl, limit := clients[rng.IntN(len(clients))], time.Duration((1+rng.Float64())*float64(5*cycle))
		all.Go(func() {
			time.Sleep(arrival)
			ctx, m := within(t, limit), cl.Mutex("door")
			if maxWait {
				ctx, m = t.Context(), cl.Mutex("door", WithMaxWait(limit))
			}
			switch err := m.Do(ctx, work(d)); {
			case err == nil && time.Now().Before(end):
				grants.Add(1)
			case err != nil && !errors.Is(err, ErrHeld) && (ctx.Err() == nil || errors.Is(err, ErrUnreachable)):
				t.Error(err)
			}
		})
	}
	all.Wait()
	return float64(grants.Load()) / cycles
}

// TestLastMoment checks that a waiter gets a lock that is freed while a notice and an acquire still fit into its deadline.
func TestLastMoment(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		m, rival := away(nw.direct(), 10*time.Millisecond).Mutex("door"), nw.direct().Mutex("door")
		for left := 60 * time.Millisecond; left > 15*time.Millisecond; left -= time.Millisecond {
			held := taken(t, rival)
			time.AfterFunc(200*time.Millisecond-left, func() { held.Unlock(t.Context()) })
			succeeds(t, fmt.Sprint("freed ", left, " before the deadline"), m.Do(within(t, 200*time.Millisecond), work(0)))
		}
		succeeds(t, "a free lock", m.Do(within(t, 11*time.Millisecond), work(0)))
	})
}

// TestRejoinInOrder checks that more waiters than may be in flight keep their order through a fault of their node.
func TestRejoinInOrder(t *testing.T) {
	testenv.Long(t)
	for _, nodes := range []int{1, 2} {
		for _, how := range []fault{refusing, hung, cutLong} {
			bubble.Test(t, func(t *testing.T) {
				t.Log(nodes, how)
				nw := newNetwork(t, nodes)
				held, m := taken(t, nw.direct().Mutex("door")), nw.named(nil).Mutex("door")
				var waiters []func(time.Duration) *Grant
				for range requestsMax + 20 {
					waiters = append(waiters, queued(t, m.Lock))
				}
				for i := range nodes {
					nw.fail(how, i)
					time.Sleep(2 * silenceMax)
					nw.fail(refusing, i)
					time.Sleep(atOnce)
					nw.fail("", i)
					time.Sleep(2 * silenceMax)
				}
				for _, next := range waiters {
					succeeds(t, "Unlock", held.Unlock(t.Context()))
					held = next(atOnce)
				}
			})
		}
	}
}

// TestOrderAfterAFailedJoin checks that a waiter whose join times out stays ahead of one whose join succeeds.
func TestOrderAfterAFailedJoin(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		cl, rival := withSlowJoins(nw.direct()), nw.direct()
		held := taken(t, rival.Mutex("door"))
		standBy(t, cl, rival, 1)
		first, second := queued(t, cl.Mutex("door", WithTTL(time.Second)).Lock), queued(t, cl.Mutex("door").Lock)
		time.Sleep(2 * time.Second)
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		succeeds(t, "Unlock", first(atOnce).Unlock(t.Context()))
		second(atOnce)
	})
}

// TestTryAfterCancel checks that canceled waits don't keep a free lock from their own client.
func TestTryAfterCancel(t *testing.T) {
	withClient(t, func(t *testing.T, nw *network, cl *Client) {
		m := away(cl, 10*time.Millisecond).Mutex("door")
		for _, lock := range []func(context.Context) (*Grant, error){m.Lock, cl.MultiLock([]string{"bell", "door"}).Lock} {
			held := taken(t, nw.direct().Mutex("door"))
			ctx, cancel := context.WithCancel(t.Context())
			returned := crowd(t, 20, func(int) error { _, _ = lock(ctx); return nil })
			time.Sleep(time.Second)
			cancel()
			returned()
			succeeds(t, "Unlock", held.Unlock(t.Context()))
			g, err := m.TryLock(t.Context())
			succeeds(t, "TryLock", err)
			succeeds(t, "Unlock", g.Unlock(t.Context()))
		}
	})
}

// TestShortTryAfterCancel checks that a TryLock without time for a second request still reports a held lock.
func TestShortTryAfterCancel(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := away(newNetwork(t, 1).direct(), 10*time.Millisecond).Mutex("door")
		taken(t, m)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second/2, cancel)
		_, _ = m.Lock(ctx)
		if _, err := m.TryLock(within(t, 18*time.Millisecond)); !errors.Is(err, ErrHeld) {
			t.Error(err)
		}
	})
}
