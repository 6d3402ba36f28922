package process_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/belief"
	"github.com/redfence/redfence/tests/internal/linear"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/seed"
)

var (
	faultCount = flag.Int("faults", 0, "how many faults a run under the nemesis has; 0 takes each test's own number")
	seedFlag   = flag.Uint64("seed", 0, "of a run under the nemesis; 0 takes TEST_SEED or a random one")

	entriesInFlight = flag.Int("entries-in-flight", 0, "the nodes' setting under the nemesis; 0 takes the default for an even seed and 64 for an odd one")
)

// TestNativeLocksUnderNemesis: promises 1, 3 and 6, as Jepsen tested Hazelcast's
// FencedLock and its semaphore: owner-aware, fenced mutexes and a semaphore of 2
// permits, idempotent by owner, on real nodes that are killed, stopped, cut off and impaired.
// Some clients wait, blocking or with ASYNC, some release what they don't hold. Porcupine judges.
func TestNativeLocksUnderNemesis(t *testing.T) {
	t.Parallel()
	nativeLocksUnderNemesis(t, ordeal{faults: 8})
}

func nativeLocksUnderNemesis(t *testing.T, o ordeal) {
	var h linear.History
	n := linearUnderNemesis(t, o, &h, linear.Native, linear.NativeClient, func(*nemesis) {
		process.Until(t, "a lock was granted after a READY", func() bool { return h.Waits()[linear.Served] > 0 })
	})
	t.Logf("ASYNC waits: %v", h.Waits())
	for _, node := range n.c.Nodes {
		process.Until(t, node.ID+" has no waiters", func() bool { return strings.Contains(metrics(node), "\nredfence_waiters 0\n") })
	}
}

// TestPlainLocksUnderNemesis: promises 1, 4, 5 and 6 on the shared port, for locks made
// by SET NX PX and released by a script, as lock libraries do. Porcupine judges.
func TestPlainLocksUnderNemesis(t *testing.T) {
	t.Parallel()
	linearUnderNemesis(t, ordeal{faults: 3}, new(linear.History), linear.Lock, linear.PlainClient)
}

// TestRedlockUnderNemesis: promises 1, 2 and 3 on the seat ports, for a Redlock library
// that lists seat i of the i-th node as its masters. No two clients may rely on one
// lock at a time, and its fencing tokens rise.
func TestRedlockUnderNemesis(t *testing.T) {
	t.Parallel()
	redlockUnderNemesis(t, ordeal{faults: 3})
}

func redlockUnderNemesis(t *testing.T, o ordeal) {
	l := belief.New()
	grants := func() int { n, _ := l.Counts(); return n }
	n := underNemesis(t, o, grants, func(ctx context.Context, id int, c *process.Cluster, rng *rand.Rand) {
		redlockClient(ctx, id, c, rng, l)
	})
	if breaches := l.Breaches(); len(breaches) > 0 {
		t.Errorf("%s\n%s", strings.Join(breaches, "\n"), n.again())
	}
}

// TestProxiesUnderNemesis repeats the three tests above with a proxy for each node, which prefers that node. Beside those clients, others
// of the proxies must see no error, and no command that runs twice.
func TestProxiesUnderNemesis(t *testing.T) {
	t.Parallel()
	o := ordeal{faults: 3, proxied: true}
	t.Run("native", func(t *testing.T) { nativeLocksUnderNemesis(t, o) })
	t.Run("plain", func(t *testing.T) { linearUnderNemesis(t, o, new(linear.History), linear.Lock, linear.PlainClient) })
	t.Run("redlock", func(t *testing.T) { redlockUnderNemesis(t, o) })
}

// ordeal describes a run under the nemesis.
type ordeal struct {
	faults  int  // unless -faults is given
	proxied bool // clients connect to proxies
}

// linearUnderNemesis runs clients of the shared ports under a nemesis, and has
// porcupine compare what they recorded with a model.
func linearUnderNemesis(t *testing.T, o ordeal, h *linear.History, m porcupine.NondeterministicModel,
	work func(ctx context.Context, id int, conn *redis.Client, rng *rand.Rand, rest time.Duration, h *linear.History),
	after ...func(*nemesis)) *nemesis {
	t.Helper()
	grants := func() int { n, _ := h.Counts(); return n }
	n := underNemesis(t, o, grants, func(ctx context.Context, id int, c *process.Cluster, rng *rand.Rand) {
		conn := process.NewClient(c.Nodes[id%len(c.Nodes)].Client)
		defer conn.Close()
		work(ctx, id, conn, rng, 40*time.Millisecond, h)
	}, after...)
	_, unknown := h.Counts()
	t.Logf("%d commands of unknown outcome", unknown)
	h.Check(t, m, fmt.Sprint(t.Name(), "-", n.seed), n.again())
	return n
}

const frequentHashChecks = "--hash-check-interval=300ms"

// nemesis does harm to the nodes of a cluster.
type nemesis struct {
	t    *testing.T
	c    *process.Cluster
	nw   *process.Network
	seed uint64
	rng  *rand.Rand
	log  []string
}

// underNemesis runs nine clients on three nodes until a nemesis has struck as often as
// -faults says, by default as often as o says. After each fault it waits until
// locks are granted again. It fails the test if grants returns too few to judge at the end,
// or if the replicas differ. Each function of after follows each fault.
func underNemesis(t *testing.T, o ordeal, grants func() int,
	work func(ctx context.Context, id int, c *process.Cluster, rng *rand.Rand), after ...func(*nemesis)) *nemesis {
	t.Helper()
	n := &nemesis{t: t, seed: seed.New(t, *seedFlag)}
	n.rng = rand.New(rand.NewPCG(n.seed, 0))
	n.c, n.nw = process.StartApart(t, 3, frequentHashChecks,
		fmt.Sprint("--entries-in-flight=", cmp.Or(*entriesInFlight, []int{0, 64}[n.seed%2])))
	defer n.report(grants)
	entrances := []*process.Cluster{n.c, n.c, n.c} // the ports of the clients, in turn
	if o.proxied {
		for i, node := range n.c.Nodes {
			p := n.c.StartProxy(node)
			entrances[i] = &process.Cluster{Nodes: []*process.Node{p, p, p}}
			defer startStrictLoad(t, p, 1).finish()
		}
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for i := range 9 {
		rng := rand.New(rand.NewPCG(n.seed, uint64(i+1)))
		clients.Go(func() { work(ctx, i, entrances[i%len(entrances)], rng) })
	}
	for range cmp.Or(*faultCount, o.faults) {
		n.strike()
		for _, f := range after {
			f(n)
		}
		before := grants()
		process.Until(t, "locks are granted again", func() bool { return grants() > before+20 })
	}
	awaitOutput(t, n.c.Nodes[0], true, "equal", "cluster", "verify")
	return n
}

// report logs what the run was, and fails the test if it had too few grants.
func (n *nemesis) report(grants func() int) {
	count := grants()
	n.t.Logf("seed %d: %d faults, %d grants; %s", n.seed, len(n.log), count, strings.Join(n.log, ", "))
	if count < 10*len(n.log) {
		n.t.Errorf("%d grants in %d faults: too few to judge", count, len(n.log))
	}
}

// again returns how to repeat the run, and its faults.
func (n *nemesis) again() string {
	return fmt.Sprintf("repeat with: make nemesis SEED=%d FAULTS=%d\nfaults:\n%s", n.seed, len(n.log), strings.Join(n.log, "\n"))
}

// strike does one kind of harm for a while and ends it.
func (n *nemesis) strike() {
	victim := n.c.Nodes[n.rng.IntN(len(n.c.Nodes))]
	if n.rng.IntN(2) == 0 {
		victim = n.c.Leader()
	}
	others := n.c.Others(victim)
	lasts := 300*time.Millisecond + time.Duration(n.rng.Int64N(int64(2*time.Second)))
	say := func(what string) {
		n.log = append(n.log, fmt.Sprintf("%s %s %s for %v", belief.Stamp(time.Now()), what, victim.ID, lasts))
	}
	switch n.rng.IntN(8) {
	case 0:
		say("kill behind a proxy")
		victim.Kill()
		pause(n.t, lasts/2)
		victim.Start()
	case 1:
		say("stop")
		victim.Stop()
		pause(n.t, lasts)
		victim.Continue()
	case 2:
		say("isolate")
		n.nw.Isolate(victim, others)
		pause(n.t, lasts)
		n.nw.Heal()
	case 3:
		say("cut from " + others[0].ID + ":")
		n.nw.Cut(victim.ID, others[0].ID)
		pause(n.t, lasts)
		n.nw.Heal()
	case 4:
		say("kill")
		victim.Kill()
		accept := n.nw.Refuse(victim)
		pause(n.t, lasts/2)
		accept()
		victim.Start()
	default:
		f := partialFaults[n.rng.IntN(len(partialFaults))]
		say(f.name + " at")
		n.t.Run(f.name, func(t *testing.T) { // a missing tool skips only this fault
			heal := f.inject(t, n.nw, victim)
			pause(t, lasts)
			heal()
		})
	}
	n.c.Ready()
}
