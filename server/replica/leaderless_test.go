package replica

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica/internal/health"
)

// silencer is a network that loses all that one node sends or should receive. Connections stay open.
type silencer struct{ node atomic.Value }

type silencedConn struct {
	net.Conn
	isSilent func() bool
}

func (c silencedConn) Write(p []byte) (int, error) {
	if c.isSilent() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c silencedConn) Read(p []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(p); err != nil || !c.isSilent() {
			return n, err
		}
	}
}

func (s *silencer) connect(cfg *Config) {
	from, dial := cfg.NodeID, cfg.Dial
	cfg.Dial = func(ctx context.Context, to string) (net.Conn, error) {
		conn, err := dial(ctx, to)
		if err != nil {
			return nil, err
		}
		return silencedConn{conn, func() bool { return s.node.Load() == from || s.node.Load() == to }}, nil
	}
}

// TestSilentLeaderGetsNoCommands checks that a follower that has long heard nothing doesn't send a command to its last leader, where the
// outcome would be unknown.
func TestSilentLeaderGetsNoCommands(t *testing.T) {
	var s silencer
	inBubble(t, 3, s.connect, func(t *testing.T, nodes []*Node) {
		_, others := roles(t, nodes)
		n := others[0]
		do(t, n, "set", "k", "v")
		s.node.Store(n.cfg.NodeID)
		eventually(t, time.Minute, "the follower has been without a leader for a while", func() bool {
			_, silent := n.Leader()
			return silent > health.CutOffAfter
		})
		began := time.Now()
		_, err := n.Do(t.Context(), client("x"), cmds("set", "k", "w"))
		if took := time.Since(began); !errors.Is(err, ErrNoLeader) || took > n.cfg.NoLeaderWait+2*clockTick {
			t.Errorf("%v after %v", err, took)
		}
	})
}

// TestLeaderlessSinceTheStart checks that the time without a leader also counts on a node that has never heard from one.
func TestLeaderlessSinceTheStart(t *testing.T) { inVirtualTime(t, testLeaderlessSinceTheStart) }

func testLeaderlessSinceTheStart(t *testing.T) {
	n := planCluster(t, 3).start(0)
	eventually(t, 10*time.Second, "the node reports a time without a leader", func() bool {
		leader, silent := n.Leader()
		return leader == "" && silent > clockTick
	})
}
