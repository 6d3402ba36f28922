package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/tests/bubble"
)

// subscriberRun is one run of TestProxySubscribersUnderFaults.
type subscriberRun struct {
	*proxyRun
	harsh    bool // more than one node fails at a time, or one restarts at once without its messages, so subscribers may be closed
	messages atomic.Int64
	closes   atomic.Int64

	mu    sync.Mutex
	holds [][2]time.Time // of the lock: from the count that granted it until its holder has given it up, or is closed
}

// TestProxySubscribersUnderFaults: each subscriber gets every number once and in order, or is closed, and a lock that is a subscription
// has one holder at a time. While only one node fails, and the proxies have time to leave it, only a holder may be closed: it has 0.75 s
// for a move, as have all subscribers of its proxy. So the lock has proxies of its own.
func TestProxySubscribersUnderFaults(t *testing.T) {
	bubble.Parallel(t)
	var moves, messages, closes, holds int
	eachSeed(t, *runs/4, func(t *testing.T, s uint64) {
		r := &subscriberRun{proxyRun: &proxyRun{}, harsh: s%3 == 0}
		bubble.Test(t, func(t *testing.T) {
			c := newCluster(t, rand.New(rand.NewPCG(s, 13)))
			c.hasEvents = true
			c.chooseSettings(s)
			c.start()
			defer c.stop()
			r.faults = &faults{c: c, rng: rand.New(rand.NewPCG(s, 1000))}
			for i := range 4 {
				r.fronts = append(r.fronts, c.startProxy(fmt.Sprint("10.0.1.", i+1), c.nodes[i%3], c.nodes[(i+1)%3], c.nodes[(i+2)%3]))
				defer r.fronts[i].kill()
			}
			r.play(s)
			moves += r.fronts[0].moves() + r.fronts[1].moves()
		})
		slices.SortFunc(r.holds, func(a, b [2]time.Time) int { return a[0].Compare(b[0]) })
		for i := 1; i < len(r.holds); i++ {
			if r.holds[i][0].Before(r.holds[i-1][1]) {
				r.fail("two holders: %v and %v", r.holds[i-1], r.holds[i])
			}
		}
		if failure := r.failure.Load(); failure != nil {
			t.Errorf("%s\n%s", *failure, r.c.timeline.String())
		}
		messages, closes, holds = messages+int(r.messages.Load()), closes+int(r.closes.Load()), holds+len(r.holds)
	})
	t.Logf("%d messages, %d holds, %d moves, %d closes", messages, holds, moves, closes)
	if messages == 0 || *runs >= 40 && (moves == 0 || holds == 0) {
		t.Error("too little to show anything")
	}
}

func (r *subscriberRun) play(s uint64) {
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for i := range 4 {
		f, protocol := r.fronts[i%2], 2+i/2
		clients.Go(func() { r.listen(ctx, f, protocol, rand.New(rand.NewPCG(s, uint64(i+1)))) })
		clients.Go(func() { r.contend(ctx, r.fronts[2+i%2], rand.New(rand.NewPCG(s, uint64(i+11)))) })
	}
	idle := r.dial(r.fronts[0])
	defer idle.Close()
	idle.do("SUBSCRIBE idle", "[subscribe idle 1]")
	publishing, stop := context.WithCancel(context.Background())
	var publisher sync.WaitGroup
	publisher.Go(func() { r.publish(publishing, rand.New(rand.NewPCG(s, 100))) })
	kinds := []func(*node){r.partition, r.oneWay, r.crash, r.handover, r.pause, r.holdProxies, r.resetProxies, r.rollingRestart}
	if r.harsh {
		kinds = append(kinds, r.restart, r.lostQuorum, r.fullStop, r.constantMoves, r.rejectProxy, r.rejectProxy, r.splitProxy, r.splitProxy)
	}
	for i, kind := range kinds {
		kinds[i] = func(n *node) {
			kind(n)
			r.settle()
		}
	}
	r.runKinds(runTime, kinds)
	cancel()
	clients.Wait() // each subscriber waits for one more message
	stop()
	publisher.Wait()
	idle.send("PING")
	if idle.read() != "[pong ]" {
		r.closed("the idle subscriber")
	}
}

// settle waits until a fault is over, unless the run is harsh.
func (r *subscriberRun) settle() {
	r.c.ready()
	if !r.harsh {
		time.Sleep(2 * time.Second)
	}
}

// pause holds all that a node sends and receives.
func (r *subscriberRun) pause(n *node) {
	r.note("pause", n)
	hold := func(flow simnet.Flow) {
		r.others(n, func(host string) { r.c.net.Hold(host, n.host, flow); r.c.net.Hold(n.host, host, flow) })
		for _, f := range r.fronts {
			r.c.net.Hold(f.host, n.host, flow)
		}
	}
	hold(simnet.Requests | simnet.Replies)
	r.rest(500, 2500)
	hold(0)
}

func (r *subscriberRun) rollingRestart(*node) {
	for _, n := range r.c.nodes {
		r.handover(n)
		r.note("graceful restart", n)
		ctx, cancel := context.WithTimeout(context.Background(), 1500*time.Millisecond)
		_ = n.server.Shutdown(ctx) // as in the binary, the node stops anyway
		cancel()
		n.shut()
		r.rest(50, 2000)
		n.start()
		r.settle()
	}
}

// rejectProxy keeps one proxy from all nodes, while the clients of the other one count.
func (r *subscriberRun) rejectProxy(n *node) {
	f := r.fronts[2+n.seat%2]
	r.c.timeline.Note("all nodes reject %s", f.host)
	for _, n := range r.c.nodes {
		r.c.net.Reject(f.host, n.host, true)
		r.c.net.Reset(f.host, n.host)
		defer r.c.net.Reject(f.host, n.host, false)
	}
	r.rest(500, 5000)
}

// splitProxy cuts a proxy of the lock and its node off from the other nodes.
func (r *subscriberRun) splitProxy(n *node) {
	f := r.fronts[2+n.seat%2]
	own := cmp.Or(f.node(), n)
	r.note("a proxy is cut off with", own)
	each := func(change func(from, to string)) {
		r.others(own, func(host string) {
			for _, side := range []string{f.host, own.host} {
				change(side, host)
				change(host, side)
			}
		})
	}
	each(r.c.net.Cut)
	r.rest(3000, 7000)
	each(r.c.net.Mend)
}

func (r *subscriberRun) dial(f *front) *wire {
	w, _ := r.c.dialWire("10.0.2.100", f.addr) // the proxy's host has no faults towards clients
	return w
}

func (r *subscriberRun) closed(who string) {
	r.closes.Add(1)
	if !r.harsh {
		r.fail("%s was closed", who)
	}
}

// publish sends the numbers from 1 on. The counter is in the script, so an unknown outcome leaves no gap.
func (r *subscriberRun) publish(ctx context.Context, rng *rand.Rand) {
	const script = "local n = redis.call('incr','n') redis.call('publish','num',n) redis.call('spublish','num',n) redis.call('publish','other',n) return n"
	conn := r.c.redisAt("10.0.2.100", r.fronts[1].addr)
	defer conn.Close()
	for ctx.Err() == nil {
		conn.Eval(context.Background(), script, nil)
		time.Sleep(time.Duration(rng.IntN(60)) * time.Millisecond)
	}
}

// listen checks the numbers of a subscriber, which reconnects if it is closed.
func (r *subscriberRun) listen(ctx context.Context, f *front, protocol int, rng *rand.Rand) {
	for ctx.Err() == nil {
		w := r.dial(f)
		w.send(fmt.Sprint("HELLO ", protocol))
		if strings.HasPrefix(w.read(), "[") && !r.checkNumbers(ctx, w, rng) {
			r.closed("a subscriber")
		}
		w.Close()
		time.Sleep(100 * time.Millisecond)
	}
}

// checkNumbers subscribes in four ways, and to one more channel on and off. It returns false if the connection is closed before ctx
// ends. A subscription's messages must lie between its confirmations.
func (r *subscriberRun) checkNumbers(ctx context.Context, w *wire, rng *rand.Rand) bool {
	w.send("SUBSCRIBE num; PSUBSCRIBE n* *m; SSUBSCRIBE num")
	due := []string{"subscribe num", "psubscribe n*", "psubscribe *m", "ssubscribe num"}
	last := map[string]int64{} // by subscription, 0 before its first message
	for ctx.Err() == nil {
		got := strings.Trim(w.read(), "[]")
		words := strings.Fields(got)
		if got == "closed" || strings.HasPrefix(got, "-") {
			return false
		}
		if len(due) > 0 && strings.HasPrefix(got, due[0]+" ") {
			due = due[1:]
			if words[0] == "unsubscribe" {
				delete(last, "message other")
			} else {
				last[strings.Replace(words[0], "subscribe", "message ", 1)+words[1]] = 0
			}
		} else {
			n, _ := strconv.ParseInt(words[len(words)-1], 10, 64)
			name := strings.Join(words[:min(2, len(words))], " ")
			if before, subscribed := last[name]; !subscribed || before != 0 && n != before+1 {
				r.fail("got %q after %v, while %q is due", got, last, due)
				return true
			}
			last[name] = n
			r.messages.Add(1)
		}
		if _, on := last["message other"]; len(due) == 0 && rng.IntN(20) == 0 {
			due = []string{map[bool]string{false: "subscribe other", true: "unsubscribe other"}[on]}
			w.send(due[0])
		}
	}
	return true
}

// contend takes a lock as portalocker does: it counts, subscribes, and counts again.
func (r *subscriberRun) contend(ctx context.Context, f *front, rng *rand.Rand) {
	counts := func(want string) bool {
		w := r.dial(f)
		defer w.Close()
		w.send("PUBSUB NUMSUB door")
		return w.read() == want
	}
	for ; ctx.Err() == nil; time.Sleep(time.Duration(20+rng.IntN(200)) * time.Millisecond) {
		if !counts("[door 0]") {
			continue
		}
		w := r.dial(f)
		w.send("SUBSCRIBE door")
		if w.read() == "[subscribe door 1]" && counts("[door 1]") {
			r.hold(w, time.Duration(1+rng.IntN(6000))*time.Millisecond)
		}
		if rng.IntN(2) == 0 {
			w.send("UNSUBSCRIBE")
			w.read()
		}
		w.Close()
	}
}

// hold keeps the lock for a time or until its connection is closed, and records for how long. It sends PINGs, as a driver's health check does.
func (r *subscriberRun) hold(w *wire, d time.Duration) {
	began := time.Now()
	for time.Since(began) < d {
		_ = w.SetReadDeadline(time.Now().Add(d / 5)) // the read fails too
		_, err := resptest.Read(w.in)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			w.send("PING")
		} else if err != nil {
			r.closes.Add(1)
			break
		}
	}
	if time.Since(began) == 0 { // it was closed while its count waited, and that count has found a rival
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.holds = append(r.holds, [2]time.Time{began, time.Now()})
}

// withSubscriptions is withProxy for nodes that have events.
func withSubscriptions(t *testing.T, run func(s *scene)) {
	withRelay(t, nil, func(s *scene) {
		s.proxy = s.startProxy("10.0.1.1", s.first, s.second, s.leader())
		defer s.proxy.kill()
		run(s)
	})
}

// TestProxyPassesMessagesWhileItQueuesAgain moves a subscriber with an open MULTI, whose replies the proxy drops the second time.
func TestProxyPassesMessagesWhileItQueuesAgain(t *testing.T) {
	withSubscriptions(t, func(s *scene) {
		const queued = 20_000 // they take several writes, between which messages come
		w := s.connect()
		w.do("HELLO 3; SUBSCRIBE a; MULTI", "[; [subscribe a 1]; OK")
		w.do(strings.Repeat("INCR n; ", queued-1)+"INCR n", strings.Repeat("QUEUED; ", queued-1)+"QUEUED")
		var writes atomic.Int64
		s.net.Jitter(s.proxy.host, s.second.host, func() time.Duration { return time.Duration(writes.Add(1)) * time.Millisecond })
		s.first.crash()
		for i := range 1000 {
			s.admin.do(fmt.Sprint("PUBLISH a ", i), "")
		}
		for i := range 1000 {
			w.expect(fmt.Sprint("[message a ", i, "]"))
		}
	})
}

// TestSlowReturnKeepsCountedSubscribers: the proxy returns to its first node, and takes seconds to connect all subscribers there. The other
// node answers the end of each former link.
func TestSlowReturnKeepsCountedSubscribers(t *testing.T) {
	withSubscriptions(t, func(s *scene) {
		s.first.crash()
		s.connect().do("PUBSUB NUMSUB a", "[a 0]")
		var all []*wire
		for range 200 {
			w := s.connect()
			w.do("SUBSCRIBE a", "[subscribe a 1]")
			all = append(all, w)
		}
		s.proxy.dialCost.Store(int64(10 * time.Millisecond))
		s.proxy.closeCost.Store(int64(10 * time.Millisecond))
		defer s.proxy.closeCost.Store(0)
		idle := s.connect()
		idle.do("PING", "PONG")
		s.first.start()
		time.Sleep(returnTime)
		s.until("the proxy is back", func() bool { return s.proxy.node() == s.first })
		s.admin.do("PUBLISH a 1", "")
		for _, w := range all {
			w.expect("[message a 1]")
		}
		idle.do("PING", "PONG")
		for _, w := range all {
			w.do("PING", "[pong ]")
		}
	})
}

// TestProxyMovesManySubscribers also checks that a count doesn't wait for subscribers whose clients have left.
func TestProxyMovesManySubscribers(t *testing.T) {
	withSubscriptions(t, func(s *scene) {
		var all []*wire
		for range 200 {
			w := s.connect()
			w.do("SUBSCRIBE a", "[subscribe a 1]")
			all = append(all, w)
		}
		began, index := time.Now(), s.leader().replica.Position().Applied
		s.first.crash()
		s.admin.do("PUBLISH a 1", "")
		for _, w := range all {
			w.expect("[message a 1]")
		}
		if entries := s.leader().replica.Position().Applied - index; time.Since(began) > 100*time.Millisecond || entries > 50 {
			t.Errorf("the move took %v and %d entries", time.Since(began), entries)
		}
		s.admin.do("PUBSUB NUMSUB a", "[a 200]")
		for _, w := range all {
			w.Close()
		}
		began = time.Now()
		s.until("no subscriber is counted", func() bool { s.admin.send("PUBSUB NUMSUB a"); return s.admin.read() == "[a 0]" })
		if time.Since(began) > 100*time.Millisecond {
			t.Errorf("the count took %v", time.Since(began))
		}
	})
}
