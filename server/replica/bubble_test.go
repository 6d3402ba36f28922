package replica

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/server/replica/connect"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
)

// pipes is a network in virtual time without latency or buffers: a write waits for its reader.
type pipes struct {
	mu     sync.Mutex
	listen map[string]*pipeListener
}

type pipeListener struct {
	addr   string
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newPipes() *pipes { return &pipes{listen: map[string]*pipeListener{}} }

func (p *pipes) Listen(addr string) (net.Listener, error) {
	l := &pipeListener{addr: addr, conns: make(chan net.Conn), closed: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listen[addr] = l
	return l, nil
}

func (p *pipes) Dial(ctx context.Context, addr string) (net.Conn, error) {
	p.mu.Lock()
	l := p.listen[addr]
	p.mu.Unlock()
	if l == nil {
		return nil, errors.New("connection refused")
	}
	here, there := net.Pipe()
	select {
	case l.conns <- there:
		return here, nil
	case <-l.closed:
		return nil, errors.New("connection refused")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return connect.NodeID(l.addr) }

// connect puts a node on the network.
func (p *pipes) connect(cfg *Config) { cfg.Listen, cfg.Dial = p.Listen, p.Dial }

// networks has the *simnet.Network of each *testing.T that runs in virtual time.
var networks sync.Map

// inVirtualTime runs a test in virtual time, where a stalled machine causes no timeouts. Its nodes have real disks. Their network has
// latency, so that time passes under load, and a fault meets commands in flight.
//
// Virtual time stands still while a goroutine waits for a mutex. So a test that blocks the state machine runs in real time.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	bubble.Parallel(t)
	bubble.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.UnixMicro(testWall()))) // Recover and Restore refuse the year 2000
		networks.Store(t, simnet.New())
		t.Cleanup(func() {
			time.Sleep(time.Minute) // for goroutines of the closed nodes that wait for a timer
			networks.Delete(t)
		})
		test(t)
	})
}

// runInVirtualTime is inVirtualTime for a subtest.
func runInVirtualTime(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { inVirtualTime(t, test) })
}

// localhost is the host of all nodes.
const localhost = "127.0.0.1"

// networkOf returns the virtual network of a test, or nil in real time.
func networkOf(t *testing.T) *simnet.Network {
	stored, _ := networks.Load(t)
	network, _ := stored.(*simnet.Network)
	return network
}

// dial connects on the test's network, which is the loopback in real time.
func dial(ctx context.Context, t *testing.T, addr string) (net.Conn, error) {
	if network := networkOf(t); network != nil {
		return network.Dial(localhost, addr, 0)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// listen listens on the test's network.
func listen(t *testing.T, addr string) (net.Listener, error) {
	if network := networkOf(t); network != nil {
		return network.Listen(addr)
	}
	return net.Listen("tcp", addr)
}

// inBubble runs f with a cluster in virtual time, with disks in memory.
func inBubble(t *testing.T, size int, change func(*Config), f func(t *testing.T, nodes []*Node)) {
	bubble.Test(t, func(t *testing.T) {
		network := newPipes()
		var line []Peer
		for _, id := range []string{"n1", "n2", "n3", "n4", "n5"}[:size] {
			line = append(line, Peer{id, id})
		}
		var nodes []*Node
		for _, p := range line {
			cfg := testConfig(t, p.ID, "")
			cfg.Held, cfg.Cluster, cfg.RaftListen = storage.NewMemory(), line, p.Addr
			cfg.Heartbeat = 200 * time.Millisecond
			network.connect(&cfg)
			if change != nil {
				change(&cfg)
			}
			n, err := Start(context.Background(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			nodes = append(nodes, n)
		}
		for _, n := range nodes {
			ready(t, n)
		}
		f(t, nodes)
		for _, n := range nodes {
			if err := n.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// roles returns the serving leader and the other nodes.
func roles(t *testing.T, nodes []*Node) (leader *Node, others []*Node) {
	t.Helper()
	eventually(t, 5*time.Second, "a node leads", func() bool {
		leader, others = nil, nil
		for _, n := range nodes {
			if n.leader.Term() != nil {
				leader = n
			} else {
				others = append(others, n)
			}
		}
		return leader != nil
	})
	return leader, others
}

func leaderOf(nodes []*Node) *Node {
	for _, n := range nodes {
		if n.leader.Term() != nil {
			return n
		}
	}
	return nil
}
