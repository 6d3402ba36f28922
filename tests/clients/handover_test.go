package clients_test

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
	"github.com/redfence/redfence/tests/seed"
)

// tap is a writer that calls a function with the data.
type tap func([]byte)

func (f tap) Write(b []byte) (int, error) { f(b); return len(b), nil }

// ownHandover: the next waiter of the same client gets the lock before any reply to the release has arrived.
func ownHandover(s *waitScene) {
	var armed, released atomic.Bool
	resumed, target := make(chan struct{}), s.observer.Client
	resume := sync.OnceFunc(func() { close(resumed) })
	defer resume()
	l, err := relay.Listen("127.0.0.1:0", func(client *net.TCPConn) {
		defer client.Close()
		server, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		defer server.Close()
		go io.Copy(client, io.TeeReader(server, tap(func([]byte) {
			if released.Load() {
				<-resumed
			}
		})))
		_, _ = io.Copy(server, io.TeeReader(client, tap(func(b []byte) {
			released.CompareAndSwap(false, armed.Load() && bytes.Contains(b, []byte("LOCK.RELEASE")))
		})))
	})
	check(s.t, err)
	defer l.Close()
	w := startWorker(s.t, s.client, single, l.Addr().String())
	held := w.hold("mutex", s.name, longLease, forever).granted(0)
	next := s.enqueue("mutex", s.name, w)[0]
	w.hold("mutex", s.name, longLease, 0).expect("held") // so the reply to the waiter has arrived
	armed.Store(true)
	held.tell("leave")
	process.Until(s.t, "the waiter has a token", func() bool { token, _ := s.do("LOCK.TOKEN", s.name).(int64); return token > held.token })
	resume()
	held.expect("ok")
	next.granted(held.token).release()
}

// lostHandover: the waiters keep their order if the connection breaks with the release on it.
func lostHandover(s *waitScene) {
	var armed atomic.Bool
	w := startWorker(s.t, s.client, single, relay.Start(s.t, s.observer.Client, func() (request, reply relay.Hook) {
		return func(data []byte) relay.Action {
			if bytes.Contains(data, []byte("LOCK.RELEASE")) && armed.Swap(false) {
				return relay.Disconnect
			}
			return relay.Forward
		}, func([]byte) relay.Action { return relay.Forward }
	}).Addr())
	held := w.hold("mutex", s.name, longLease, forever).granted(0)
	holds := s.enqueue("mutex", s.name, w.times(4)...)
	armed.Store(true)
	held.release()
	s.inOrder(slices.Collect(slices.Chunk(holds, 1))...)
}

// oldPlace: a waiter that has rejoined gets the lock through its place on a dead node, and leaves its new place.
func oldPlace(s *waitScene) {
	held := s.app.hold("mutex", s.name, longLease, forever).granted(0)
	next := s.enqueue("mutex", s.name, s.app)[0]
	waiters := func() []any { return s.info(s.name)["waiters"].([]any) }
	owner := waiters()[0].(map[any]any)["owner"]
	old := process.NewClient(s.observer.Client)
	defer old.Close()
	check(s.t, old.Do(s.t.Context(), "LOCK.ACQUIRE", s.name, owner, 1000, "WAIT", longLease.Milliseconds(), "ASYNC", "old").Err())
	later := s.enqueue("mutex", s.name, s.other)[0]
	s.do("CLIENT", "KILL", "USER", s.app.user)
	process.Until(s.t, "the waiter has rejoined", func() bool { all := waiters(); return len(all) == 3 && all[2].(map[any]any)["owner"] == owner })
	s.app.hold("mutex", s.name, longLease, 0).expect("held") // so the reply to the waiter has arrived
	held.release()
	s.inOrder([]*hold{next}, []*hold{later})
}

// rejoin: the waiters of a client keep their order through a restart of their node.
func rejoin(s *waitScene) {
	s.block(s.name)
	holds := s.enqueue("mutex", s.name, s.app.times(sized(20, 200))...)
	s.observer.Kill()
	s.observer.Start()
	s.observer.Ready()
	s.block(s.name) // after a write, the node's old waits have ended
	s.untilWaiting(s.name, int64(len(holds)))
	s.unblock(s.name)
	s.inOrder(slices.Collect(slices.Chunk(holds, 1))...)
}

// TestBenchOverload measures the grants of one lock for random arrivals at four processes, with timeouts of 5 to 10 cycles. A cycle is the
// work and two round trips.
func TestBenchOverload(t *testing.T) {
	if *benchTime == 0 {
		t.Skip("make bench-waits runs it")
	}
	const roundTrip, work, cycles = 100 * time.Millisecond, 10 * time.Millisecond, 100
	const cycle = work + 2*roundTrip
	for _, client := range clients {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			addr, rng := distant(t, process.Start(t, 1).Nodes[0].Client, roundTrip), rand.New(rand.NewPCG(seed.New(t, 0), 0))
			workers := each(make([]int, 4), func(int) *worker { return startWorker(t, client, single, addr) })
			for _, load := range []int{4, 2, 1} {
				arrivals := each(make([]int, load*cycles), func(int) time.Duration { return time.Duration(rng.Int64N(int64(cycles * cycle))) })
				slices.Sort(arrivals)
				began := time.Now()
				part := cycle.Seconds() * rateSince(began, each(arrivals, func(at time.Duration) *hold {
					<-time.After(at - time.Since(began))
					return workers[rng.IntN(len(workers))].start("loop", "mutex", "door", longLease, 5*cycle+time.Duration(rng.Int64N(int64(5*cycle))), work, 0)
				})).figure
				fmt.Printf("%s at %d times the capacity: %.2f of it is granted\n", client, load, part)
			}
		})
	}
}
