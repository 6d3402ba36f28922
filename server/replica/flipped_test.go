package replica

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/tests/seed"
)

// flipper flips single bits between nodes, in either direction.
type flipper struct {
	mu      sync.Mutex
	rng     *rand.Rand
	after   int // bytes until the next flip; none if it is negative
	flipped int
}

func (f *flipper) damage(b []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.after >= 0 && f.after < len(b) {
		b[f.after] ^= 1 << f.rng.IntN(8)
		f.flipped++
	}
	f.after -= len(b)
}

// arm plans a flip unless one is pending, and returns the number so far.
func (f *flipper) arm() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.after < 0 {
		f.after = f.rng.IntN(8000)
	}
	return f.flipped
}

// damagedConn is a connection to another machine.
type damagedConn struct {
	net.Conn
	*flipper
}

func (damagedConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

func (c damagedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.damage(b[:n])
	return n, err
}

func (c damagedConn) Write(b []byte) (int, error) {
	b = slices.Clone(b)
	c.damage(b)
	return c.Conn.Write(b)
}

// TestFlippedBitsBetweenNodes checks that damage between the nodes causes no wrong reply, no halt and no difference in their states.
func TestFlippedBitsBetweenNodes(t *testing.T) {
	for name, secrets := range map[string][]string{"with a secret": {"a secret of this test"}, "without": nil} {
		runInVirtualTime(t, name, func(t *testing.T) { flipBits(t, secrets) })
	}
}

func flipBits(t *testing.T, secrets []string) {
	f := &flipper{rng: rand.New(rand.NewPCG(seed.New(t, 0), 0)), after: -1}
	c := newCluster(t, 3, func(cfg *Config) {
		dial := cfg.Dial
		cfg.Secrets, cfg.Insecure = secrets, true
		cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			return damagedConn{conn, f}, err
		}
	})
	flips := 500
	if testing.Short() {
		flips = 50
	}
	var held []string
	for i := 0; f.arm() < flips; i++ {
		name := fmt.Sprint("lock:", i)
		cmds := []fsm.Command{command("set", name, name, "nx"), command("set", name, "rival", "nx"), command("get", name)}
		answers, err := c.nodes[i%3].Do(t.Context(), fsm.Client{Addr: "test"}, cmds)
		if err != nil {
			continue // as in any outage
		}
		held = append(held, name)
		if answers[0].Value.Str != "OK" || answers[1].Value.Str != "" || answers[2].Value.Str != name {
			t.Fatalf("%s: %+v", name, answers)
		}
	}
	f.mu.Lock()
	f.after = -1
	f.mu.Unlock()
	eventually(t, time.Minute, "all nodes are ready and have one state", func() bool {
		_, want := c.nodes[0].StateHash()
		return !slices.ContainsFunc(c.nodes, func(n *Node) bool {
			_, got := n.StateHash()
			return got != want || n.Ready() != nil
		})
	})
	for i, name := range held {
		// A flip in the length of a TLS record stalls its link. That may show only now, when a command times out on it.
		eventually(t, time.Minute, "a node reads "+name, func() bool {
			answers, err := c.nodes[i%3].Do(t.Context(), fsm.Client{Addr: "test"}, []fsm.Command{command("get", name)})
			if err == nil && answers[0].Value.Str != name {
				t.Fatalf("%s has the holder %+v", name, answers[0].Value)
			}
			return err == nil
		})
	}
	t.Logf("%d flipped bits, %d grants", flips, len(held))
}
