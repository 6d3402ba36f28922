package sim

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/internal/timeline"
)

// hashChecks counts the hash checks of all nodes that have stopped.
var hashChecks atomic.Uint64

// cluster is some nodes on a virtual network, each with a disk that outlives it
// and clocks of its own.
type cluster struct {
	t     *testing.T
	net   *simnet.Network
	nodes []*node

	timeline *timeline.Timeline

	// Set before start.
	entriesInFlight   int
	hashCheckInterval time.Duration
	roundTrip         time.Duration // between two nodes
	handshake         time.Duration // further time for each new connection between them
	mayDiverge        bool          // otherwise each report of a divergence is a false alarm
	hasEvents         bool          // the replicas pass events and broadcast queries to their servers
}

type node struct {
	c         *cluster
	id        string
	host      string // its address on the network; a name would be looked up outside the bubble
	addr      string // of the shared port
	seat      uint8
	priority  int
	roundTrip time.Duration // to the other nodes, if it is longer than the cluster's
	seatAddr  string
	raft      string
	join      string // empty for an initial member
	disk      *storage.Memory
	fsync     atomic.Int64                  // nanoseconds
	stalled   atomic.Pointer[chan struct{}] // fsyncs wait until it is closed
	born      time.Time
	rate      float64      // of its monotonic clock, within a thousandth of 1
	wallJump  atomic.Int64 // nanoseconds that its wall clock is off
	rng       *rand.Rand
	// After how much log it takes a snapshot: some nodes come back from one, others replay all, and
	// all must have the same.
	snapshotBytes int64
	replica       *replica.Node // nil while it is down
	server        *server.Server
}

func newCluster(t *testing.T, rng *rand.Rand) *cluster { return newClusterOf(t, rng, 3) }

func newClusterOf(t *testing.T, rng *rand.Rand, size int) *cluster {
	c := &cluster{t: t, net: simnet.New(), timeline: timeline.New(t), roundTrip: time.Millisecond}
	for i := range size {
		id, host := fmt.Sprintf("n%d", i+1), fmt.Sprintf("10.0.0.%d", i+1)
		c.nodes = append(c.nodes, &node{
			c: c, id: id, host: host, addr: host + ":6379", raft: host + ":7379", disk: storage.NewMemory(),
			seat: uint8(i + 1), seatAddr: host + ":6381",
			born: time.Now(), rate: 1 + (rng.Float64()*2-1)/1000, rng: rand.New(rand.NewPCG(rng.Uint64(), 0)),
			snapshotBytes: int64(i) * 20_000, // 0 is more than a run writes
		})
		c.nodes[i].disk.Sync = c.nodes[i].syncRaft
	}
	return c
}

// syncRaft is sync, except for truncations. Those hold a mutex, and a wait for that stops virtual time.
func (n *node) syncRaft() {
	var callers [8]uintptr
	for _, pc := range callers[:runtime.Callers(2, callers[:])] {
		if strings.HasSuffix(runtime.FuncForPC(pc).Name(), ".DeleteRange") {
			return
		}
	}
	n.sync()
}

func (n *node) sync() {
	time.Sleep(time.Duration(n.fsync.Load()))
	if over := n.stalled.Load(); over != nil {
		<-*over
	}
}

// chooseSettings gives the nodes the settings of a seed. Hash checks are frequent. Most seeds put the nodes into zones, where
// entries overlap on the network and leaders have priorities.
func (c *cluster) chooseSettings(s uint64) {
	rng := rand.New(rand.NewPCG(s, 2000))
	c.entriesInFlight = cmp.Or(*entriesInFlight, []int{1, 0, 0, replica.EntriesInFlightMax}[rng.IntN(4)])
	c.hashCheckInterval = time.Second
	if c.entriesInFlight == 1 {
		return
	}
	c.roundTrip = []time.Duration{time.Millisecond, 10 * time.Millisecond, zoneRoundTrip}[rng.IntN(3)]
	for _, n := range c.nodes {
		n.priority = rng.IntN(3)
	}
}

func (c *cluster) start() {
	c.t.Helper()
	for _, n := range c.nodes {
		for _, other := range c.nodes {
			c.net.Delay(n.host, other.host, max(c.roundTrip, n.roundTrip, other.roundTrip)/2)
		}
	}
	for _, n := range c.nodes {
		n.start()
	}
	c.ready()
}

// ready waits until every node can serve.
func (c *cluster) ready() {
	c.t.Helper()
	for _, n := range c.nodes {
		c.until(n.id+" is ready", func() bool { return n.replica != nil && n.replica.Ready() == nil })
	}
}

// alike fails the test unless all nodes come to keep the same. Leases that run out meanwhile are
// why they don't at every moment.
func (c *cluster) alike() {
	c.t.Helper()
	c.until("all nodes keep the same", func() bool {
		first := c.nodes[0].backup()
		return bytes.Equal(first, c.nodes[1].backup()) && bytes.Equal(first, c.nodes[2].backup())
	})
}

// noWaiters fails the test unless the queues of all nodes become empty.
func (c *cluster) noWaiters() {
	c.t.Helper()
	for _, n := range c.nodes {
		c.until(n.id+" has no waiters", func() bool { return n.replica.Status().Waiting == 0 })
	}
}

// backup is all that the node's machine has.
func (n *node) backup() (all []byte) {
	n.c.t.Helper()
	id, err := n.replica.Backup(n.c.t.Context())
	for err == nil {
		var part []byte
		part, err = n.replica.BackupPart(id)
		if len(part) == 0 {
			break
		}
		all = append(all, part...)
	}
	if err != nil {
		n.c.t.Fatal(err)
	}
	return all
}

func (c *cluster) until(what string, cond func() bool) {
	c.t.Helper()
	for range 6000 {
		if cond() {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	for _, n := range c.nodes {
		if n.replica != nil {
			st := n.replica.Status()
			c.t.Logf("%s: %s in term %d, applied %d of %d, diverged %q: %v", n.id, st.Role, st.Term, st.AppliedIndex, st.LastIndex, st.Diverged, n.replica.Ready())
		}
	}
	c.t.Fatalf("not within a minute: %s", what)
}

func (n *node) start() {
	n.c.t.Helper()
	var peers []replica.Peer
	for _, p := range n.c.nodes {
		if p.join == "" {
			peers = append(peers, replica.Peer{ID: p.id, Addr: p.raft})
		}
	}
	seats := uint8(len(peers))
	if n.join != "" {
		peers = nil
	}
	var front atomic.Pointer[server.Server]
	r, err := replica.Start(context.Background(), n.c.withEvents(&front, replica.Config{
		NodeID: n.id, RaftListen: n.raft, Cluster: peers, Join: n.join, Seats: seats, Held: n.disk, SnapshotBytes: n.snapshotBytes,
		EntriesInFlight: n.c.entriesInFlight, LeaderPriority: n.priority, HashCheckInterval: n.c.hashCheckInterval,
		Addresses: replica.Addresses{Client: n.addr},
		Listen:    n.c.net.Listen,
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := n.c.net.Dial(n.host, addr, time.Second)
			if err == nil {
				time.Sleep(n.c.handshake)
			}
			return conn, err
		},
		Mono:  func() time.Duration { return time.Duration(float64(time.Since(n.born)) * n.rate) },
		Wall:  func() int64 { return trueTime().Add(time.Duration(n.wallJump.Load())).UnixMicro() },
		Seed:  n.rng.Uint64,
		Log:   n.c.timeline.Logger(),
		Fatal: func(err error) { n.c.t.Errorf("%s can't go on: %v", n.id, err) },
	}))
	if err != nil {
		n.c.t.Fatalf("%s: %v", n.id, err)
	}
	s, err := server.New(r, server.Config{
		NodeID: n.id, Elapsed: func() time.Duration { return time.Since(n.born) }, Log: n.c.timeline.Logger().With("node", n.id),
	})
	if err != nil {
		n.c.t.Fatal(err)
	}
	front.Store(s)
	for space, addr := range map[uint8]string{fsm.SharedSpace: n.addr, n.seat: n.seatAddr} {
		ln, err := n.c.net.Listen(addr)
		if err != nil {
			n.c.t.Fatal(err)
		}
		go s.Serve(ln, space)
	}
	n.replica, n.server = r, s
}

// crash ends the node without a word to anybody; its disk stays.
func (n *node) crash() {
	n.c.net.Crash(n.host)
	n.shut()
}

// outage crashes nodes, and starts them again after a time.
func (c *cluster) outage(lasts time.Duration, nodes ...*node) {
	for _, n := range nodes {
		n.crash()
	}
	time.Sleep(lasts)
	for _, n := range nodes {
		n.start()
	}
}

func (n *node) shut() {
	if mismatches := n.replica.Stats().HashMismatches.Load(); !n.c.mayDiverge && (mismatches > 0 || n.replica.Status().Diverged != "") {
		n.c.t.Errorf("%s reports a divergence: %d hash mismatches, %v", n.id, mismatches, n.replica.Ready())
	}
	hashChecks.Add(n.replica.Stats().HashChecks.Load())
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	// A crash has no use for the error of what it breaks off.
	_ = n.server.Shutdown(ctx)
	_ = n.replica.Close()
	n.c.net.Crash(n.host) // what others had open to it ends as when a process ends
	n.replica, n.server = nil, nil
}

func (c *cluster) stop() {
	c.timeline.Note("end of the run")
	for _, n := range c.nodes {
		if n.replica != nil {
			n.shut()
		}
	}
	time.Sleep(time.Minute) // go-redis and raft end what they do beside their work
}

// redis is an unmodified go-redis that talks to one node from a host of its own.
func (c *cluster) redis(host string, n *node) *redis.Client { return c.redisAt(host, n.addr) }

func (c *cluster) redisAt(host, addr string) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: addr, MaxRetries: -1, PoolSize: 2, ReadTimeout: 20 * time.Second, ContextTimeoutEnabled: true,
		Dialer: func(context.Context, string, string) (net.Conn, error) {
			return c.net.Dial(host, addr, 2*time.Second)
		},
	})
}

// leader is the node that serves as one, nil if none does just now.
func (c *cluster) leader() *node {
	for _, n := range c.nodes {
		if n.replica != nil && n.replica.Status().Role == replica.RoleLeader {
			return n
		}
	}
	return nil
}
