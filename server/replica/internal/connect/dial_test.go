package connect

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
)

// network connects the ports of a test by pipes, in virtual time. The address of a node is its id.
type network map[string]chan net.Conn

func (n network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case n[addr] <- there: // never, if nothing listens: the address is silent
		return here, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type listener struct {
	id     NodeID
	conns  chan net.Conn
	closed chan struct{}
}

func (l *listener) Addr() net.Addr { return l.id }

func (l *listener) Close() error {
	close(l.closed)
	return nil
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// members are the nodes of a test, all with the disk "d".
var members = map[string]peers.Record{"n1": {Disk: "d", Raft: "n1"}, "n2": {Disk: "d", Raft: "n2"}}

// openPort opens the port of a member, and serves it until the test ends. The connections that it accepts for raft are closed.
func (n network) openPort(t *testing.T, node string, change func(*Config)) *Port {
	t.Helper()
	disk := storage.NewMemory()
	id := peers.Identity{Node: node, Disk: "d", Cluster: "c", Phase: peers.PhaseStarted, InitialMembers: members}
	if err := peers.CreateSelf(disk, id); err != nil {
		t.Fatal(err)
	}
	self, err1 := peers.OpenSelf(disk, peers.Settings{Node: node})
	store, err2 := peers.OpenStore(disk, nil, id)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	n[node] = make(chan net.Conn)
	c := Config{
		Listen: node, Version: wire.Latest, DialAddr: n.Dial, Self: self, Peers: store, Log: slog.New(slog.DiscardHandler),
		NewListener: func(addr string) (net.Listener, error) {
			return &listener{id: NodeID(addr), conns: n[node], closed: make(chan struct{})}, nil
		},
		Limiter: ratelog.NewLimiter(), Counters: new(counters.Counters), Context: t.Context(),
		Hooks: Hooks{
			EntryVersion: func() byte { return wire.Oldest.EntryVersion() }, UnknownNode: func() {}, Refused: func(*Refusal, byte) {},
			ServeControl: func(conn net.Conn) { conn.Close() },
		},
	}
	if change != nil {
		change(&c)
	}
	p, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	p.SetReady()
	go p.Serve()
	go func() {
		for conn, err := p.Accept(); err == nil; conn, err = p.Accept() {
			conn.Close()
		}
	}()
	t.Cleanup(func() {
		p.Close()
		p.Shutdown()
	})
	return p
}

// TestDialLearnsNewAddress checks that a dial to the silent old address of a node also tries the one that the node announces
// meanwhile. Raft sends no heartbeat to the node while it dials.
func TestDialLearnsNewAddress(t *testing.T) {
	bubble.Parallel(t)
	bubble.Test(t, func(t *testing.T) {
		n := network{}
		n1 := n.openPort(t, "n1", nil)
		n.openPort(t, "n2", nil)
		n["new"], n["n2"] = n["n2"], nil
		began := time.Now()
		time.AfterFunc(time.Second, func() { n1.Peers.NoteAddress("n2", "new") })
		conn, err := n1.Dial("n2", 5*time.Second)
		if err != nil {
			t.Fatalf("after %s: %v", time.Since(began), err)
		}
		conn.Close()
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the new address was announced after 1 s, and tried after %s", took)
		}
	})
}

func TestWrongNodeIsNamed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := network{}
		dialer := n.openPort(t, "n1", nil)
		n.openPort(t, "n2", nil)
		_, err := dialer.DialControl(t.Context(), "n3", "n2")
		if err == nil || !strings.Contains(err.Error(), `dialed node n3 at n2, but node "n2" answered`) {
			t.Error(err)
		}
	})
}
