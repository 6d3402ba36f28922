package replica

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/tests/bubble"
)

// TestLeaderMayStall checks that a leader can stall for more than half of the followers' timeout without an election,
// whatever the timeout is.
func TestLeaderMayStall(t *testing.T) {
	for _, timeout := range []time.Duration{20 * time.Millisecond, 300 * time.Millisecond, time.Second} {
		inBubble(t, 3, func(cfg *Config) { cfg.Heartbeat = timeout }, func(t *testing.T, nodes []*Node) {
			worst := time.Duration(0)
			for range 5000 {
				<-time.After(timeout / 50)
				for _, n := range nodes {
					worst = max(worst, n.raft.SinceContact())
				}
			}
			if worst > timeout*2/5 {
				t.Errorf("%v passed between heartbeats; followers ask for votes after %v", worst, timeout)
			}
			for _, n := range nodes {
				if term := n.raft.Term(); term > 3 {
					t.Errorf("term %d", term)
				}
			}
		})
	}
}

// slowConn writes 512 KiB per second. Close interrupts a write, as it does on a socket: virtual time stops when a test returns, so a
// write that waited for its timer alone would never end.
type slowConn struct {
	net.Conn
	closed <-chan struct{}
	cancel context.CancelFunc
}

func newSlowConn(conn net.Conn) slowConn {
	ctx, cancel := context.WithCancel(context.Background())
	return slowConn{conn, ctx.Done(), cancel}
}

func (c slowConn) Close() error {
	c.cancel()
	return c.Conn.Close()
}

func (c slowConn) Write(b []byte) (n int, err error) {
	for err == nil && n < len(b) {
		piece := b[n:min(n+16<<10, len(b))]
		select {
		case <-time.After(time.Second * time.Duration(len(piece)) / (512 << 10)):
		case <-c.closed:
			return n, net.ErrClosed
		}
		var wrote int
		wrote, err = c.Conn.Write(piece)
		n += wrote
	}
	return n, err
}

// onSlowNetwork slows down the connections that a node dials.
func onSlowNetwork(cfg *Config) {
	dial := cfg.Dial
	cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return newSlowConn(conn), nil
	}
}

// TestCloseInterruptsASlowWrite checks that a write of slowConn ends without the passing of time. A node that closes doesn't wait for
// its probe of the leader, but closes the connection under it.
func TestCloseInterruptsASlowWrite(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		pipe, _ := net.Pipe()
		conn, began, result := newSlowConn(pipe), time.Now(), make(chan error)
		go func() {
			_, err := conn.Write([]byte("probe"))
			result <- err
		}()
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
		if err := <-result; err == nil || time.Since(began) > 0 {
			t.Errorf("the write returned %v after %v, want an error at once", err, time.Since(began))
		}
	})
}

// TestLargeEntryOnASlowNetwork checks that an entry that takes longer to send than the timeout of raft's messages doesn't
// stop the cluster (promise 8).
func TestLargeEntryOnASlowNetwork(t *testing.T) {
	inBubble(t, 3, onSlowNetwork, func(t *testing.T, nodes []*Node) {
		n, _ := roles(t, nodes)
		for _, c := range [][]fsm.Command{cmds("set", "k", strings.Repeat("x", 4<<20)), cmds("incr", "c")} {
			if _, err := n.Do(t.Context(), client("x"), c); err != nil {
				t.Errorf("%s: %v", c[0].Args[0], err)
			}
		}
	})
}
