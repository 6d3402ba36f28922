package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/internal/linear"
)

// proxyRun is one run of TestProxiesUnderFaults.
type proxyRun struct {
	*faults
	fronts        []*front
	plain, native linear.History
	line          conveyor
	failure       atomic.Pointer[string] // the first error of a command; only an outage of 8 s excuses it
	rounds        atomic.Int64
}

// TestProxiesUnderFaults: while a quorum serves, the clients of a proxy see one Redis that never fails. The histories are linearizable,
// no command runs twice or gets an error, and a client that leaves and releases leaves no lock behind.
func TestProxiesUnderFaults(t *testing.T) {
	bubble.Parallel(t)
	var moves, resent, pooled, rounds, outages int
	eachSeed(t, *runs/4, func(t *testing.T, s uint64) {
		r := &proxyRun{line: conveyor{pushed: map[int]bool{}, taken: map[int]int{}}}
		bubble.Test(t, func(t *testing.T) {
			c := newCluster(t, rand.New(rand.NewPCG(s, 13)))
			c.chooseSettings(s)
			if c.roundTrip == time.Millisecond {
				c.roundTrip = nearRoundTrip
			}
			c.start()
			defer c.stop()
			r.faults = &faults{c: c, rng: rand.New(rand.NewPCG(s, 1000))}
			for i := range 2 {
				r.fronts = append(r.fronts, c.startProxy(fmt.Sprint("10.0.1.", i+1), c.nodes[i], c.nodes[i+1], c.nodes[(i+2)%3]))
				defer r.fronts[i].kill()
			}
			r.play(t, s)
			for _, f := range r.fronts {
				n, _ := f.metric("resent_commands_total")
				moves, resent = moves+f.moves(), resent+int(n)
				n, _ = f.metric("pooled_commands_total")
				pooled += int(n)
			}
		})
		record := r.c.timeline.String()
		if strings.Contains(record, "giving up on commands") {
			outages++
		} else if failure := r.failure.Load(); failure != nil {
			t.Errorf("%s\n%s", *failure, record)
		}
		rounds += int(r.rounds.Load())
		r.plain.Check(t, linear.Lock, fmt.Sprint("sim-proxy-", s), record)
		r.native.Check(t, linear.Native, fmt.Sprint("sim-proxy-native-", s), record)
	})
	t.Logf("%d pipelines, %d moves, %d resent and %d pooled commands; in %d runs a proxy gave up after 8 s", rounds, moves, resent, pooled, outages)
	if rounds == 0 || pooled == 0 || *runs >= 40 && (moves == 0 || resent == 0 || outages > *runs/8) {
		t.Error("too little to show anything")
	}
}

func (r *proxyRun) play(t *testing.T, s uint64) {
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	var conns []*redis.Client
	for i := range 11 {
		f, rng := r.fronts[i%2], rand.New(rand.NewPCG(s, uint64(i+1)))
		conn := r.c.redisAt(fmt.Sprint("10.0.2.", i+1), f.addr)
		conn.AddHook(r)
		conns = append(conns, conn)
		clients.Go([]func(){
			func() { linear.PlainClient(ctx, i, conn, rng, 80*time.Millisecond, &r.plain) },
			func() { linear.NativeClient(ctx, i%2, conn, rng, 150*time.Millisecond, &r.native) },
			func() { r.line.consume(ctx, i, conn, rng) },
			func() { r.count(ctx, fmt.Sprint("n", i), f, rng) },
			func() { r.leave(ctx, fmt.Sprint("left", i), f, rng) },
			func() { r.line.produce(ctx, []*redis.Client{conn}, rng) },
		}[i/2])
	}
	for i, f := range r.fronts {
		clients.Go(func() { r.crowd(ctx, fmt.Sprint("crowd", i), f, rand.New(rand.NewPCG(s, uint64(50+i)))) })
	}
	clients.Go(func() { r.crashProxies(ctx, rand.New(rand.NewPCG(s, 100))) })
	r.runKinds(runTime/2, []func(*node){
		r.partition, r.oneWay, r.crash, r.handover, r.slow, r.reset, r.restart, r.holdProxies, r.holdProxies, r.constantMoves, r.resetProxies,
	})
	r.c.ready()
	cancel()
	clients.Wait()
	r.c.noWaiters()
	r.c.alike()
	direct := r.c.redis("10.0.2.100", r.c.nodes[0])
	left, err := direct.LRange(t.Context(), "line", 0, -1).Result()
	r.line.settle(left)
	if err != nil || len(r.line.breaches) > 0 {
		t.Error(err, strings.Join(r.line.breaches, "\n"))
	}
	if orphans, err := direct.Keys(t.Context(), "left*").Result(); err != nil || len(orphans) > 0 {
		r.fail("orphaned locks: %v, %v", orphans, err)
	}
	for _, conn := range append(conns, direct) {
		conn.Close()
	}
}

func (r *proxyRun) fail(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.c.timeline.Note("%s", text)
	r.failure.CompareAndSwap(nil, &text)
}

// ProcessHook makes every error of a client a failure.
func (r *proxyRun) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if err != nil && !errors.Is(err, redis.Nil) && !errors.Is(err, context.Canceled) && cmd.Name() != "client" {
			r.fail("%v: %v", cmd.Args(), err)
		}
		return err
	}
}

func (*proxyRun) DialHook(next redis.DialHook) redis.DialHook { return next }

func (*proxyRun) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// count raises a counter in another database by pipelines and transactions, and knows each reply beforehand.
func (r *proxyRun) count(ctx context.Context, key string, f *front, rng *rand.Rand) {
	w, _ := r.c.dialWire("10.0.2.100", f.addr) // the proxy's host has no faults towards clients
	defer w.Close()
	pipeline, want := "SELECT 3; SET k 0", "OK; OK"
	for n := 0; ctx.Err() == nil; r.rounds.Add(1) {
		w.send(strings.ReplaceAll(pipeline, " k", " "+key))
		for one := range strings.SplitSeq(want, "; ") {
			if got := w.read(); got != one && strings.HasPrefix(got, "-") {
				r.fail("%s: %s", pipeline, got)
				return
			} else if got != one {
				r.c.t.Errorf("%s: got %s for %s of %s", pipeline, got, one, want)
				return
			}
		}
		time.Sleep(time.Duration(rng.IntN(100)) * time.Millisecond)
		switch kind := rng.IntN(4); {
		case strings.HasSuffix(want, "QUEUED"):
			pipeline, want, n = "INCR k; EXEC", fmt.Sprintf("QUEUED; [%d %d]", n+1, n+2), n+2
		case kind == 0:
			pipeline, want = "MULTI; INCR k", "OK; QUEUED"
		case kind == 1:
			pipeline, want, n = "GET k; INCR k; GET k", fmt.Sprintf("%d; %d; %[2]d", n, n+1), n+1
		case kind == 2:
			pipeline, want, n = "INCR k; BLPOP k:list 0.05; RPUSH k:list a; LPOP k:list", fmt.Sprintf("%d; nil; 1; a", n+1), n+1
		default:
			pipeline, want = "GET k", fmt.Sprint(n)
		}
	}
}

// crowd raises a counter on each seat through two connections at once, so that the commands share flights. Now and then one stops its
// flight. The replies show that each has run once, and in the order in which they were sent.
func (r *proxyRun) crowd(ctx context.Context, key string, f *front, rng *rand.Rand) {
	var clients []*wire
	for i := range 6 {
		w, _ := r.c.dialWire("10.0.2.100", fmt.Sprint(f.host, ":638", 1+i%3))
		defer w.Close()
		clients = append(clients, w)
	}
	time.Sleep(10 * time.Millisecond)
	for n := 0; ctx.Err() == nil; n += 2 {
		first, padding := "INCR "+key, rng.IntN(20)/19*2000
		if padding > 0 {
			first = fmt.Sprintf("EVAL return(redis.call('incr',KEYS[1])..('.'):rep(%d)) 1 %s", padding, key)
		}
		sendAll(clients[:3], first)
		sendAll(clients[3:], "INCR "+key)
		for i, w := range clients {
			if got := w.read(); strings.HasPrefix(got, "-") {
				r.fail("%s: %s", key, got)
				return
			} else if want := fmt.Sprint(n + 1 + i/3); strings.TrimRight(got, ".") != want {
				r.c.t.Errorf("client %d of %s: got %.20s, not %s", i, key, got, want)
				return
			}
		}
		time.Sleep(time.Duration(rng.IntN(200)) * time.Millisecond)
	}
}

// leave acts like a Redlock library with a short timeout: it disconnects, and releases through a new connection.
func (r *proxyRun) leave(ctx context.Context, prefix string, f *front, rng *rand.Rand) {
	for n := 0; ctx.Err() == nil; n++ {
		w, _ := r.c.dialWire("10.0.2.100", f.addr)
		w.send("PING")
		w.read()
		time.Sleep(time.Duration(rng.IntN(200)) * time.Millisecond)
		w.send(fmt.Sprintf("SET %s:%d me NX", prefix, n))
		time.Sleep(time.Duration(5+rng.IntN(1+rng.IntN(600))) * time.Millisecond)
		w.Close()
		w, _ = r.c.dialWire("10.0.2.100", f.addr)
		w.send(fmt.Sprintf("DEL %s:%d", prefix, n))
		if got := w.read(); got != "0" && got != "1" {
			r.fail("a release got %s", got)
		}
		w.Close()
	}
}

// crashProxies kills one proxy after another, under a client whose commands are in the history.
func (r *proxyRun) crashProxies(ctx context.Context, rng *rand.Rand) {
	conn := r.c.redisAt("10.0.2.101", "10.0.1.3:6379")
	defer conn.Close()
	var client sync.WaitGroup
	defer client.Wait()
	own := rand.New(rand.NewPCG(rng.Uint64(), 0))
	client.Go(func() { linear.PlainClient(ctx, 2, conn, own, 200*time.Millisecond, &r.plain) })
	for ctx.Err() == nil {
		f := r.c.startProxy("10.0.1.3", r.c.nodes[2], r.c.nodes[0])
		time.Sleep(time.Duration(1000+rng.IntN(4000)) * time.Millisecond)
		f.kill()
	}
}

// holdProxies delays one direction between the proxies and a node. What was held arrives late, as after a pause of the node.
func (r *proxyRun) holdProxies(n *node) {
	r.note("proxies are held from", n)
	r.holdFor(func(*front) *node { return n }, 100, 3000)
}

// constantMoves makes the proxies leave one node after another.
func (r *proxyRun) constantMoves(n *node) {
	r.note("constant moves, not because of", n)
	for range 5 {
		r.holdFor((*front).node, 350, 500)
	}
}

func (r *proxyRun) holdFor(victim func(*front) *node, minMillis, maxMillis int) {
	for _, f := range r.fronts {
		if n := victim(f); n != nil {
			r.c.net.Hold(f.host, n.host, []simnet.Flow{simnet.Requests, simnet.Replies}[r.rng.IntN(2)])
			defer r.c.net.Hold(f.host, n.host, 0)
		}
	}
	r.rest(minMillis, maxMillis)
}

func (r *proxyRun) resetProxies(n *node) {
	r.note("connections of proxies reset or half-closed to", n)
	for range 1 + r.rng.IntN(30) {
		end := []func(from, to string){r.c.net.Reset, r.c.net.EndRequests}[r.rng.IntN(2)]
		for _, f := range r.fronts {
			end(f.host, n.host)
		}
		r.rest(1, 60)
	}
}
