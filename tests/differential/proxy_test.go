package differential

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/server/proxy"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/seed"
)

// movesShare is how many sequences there are for one across moves.
const movesShare = 25

// TestSameRepliesThroughProxy compares through the command `redfence proxy` what a move would end: subscriptions, tracking and WATCH. With
// one node, not even a busy machine makes it move.
func TestSameRepliesThroughProxy(t *testing.T) {
	t.Parallel()
	redis, c := startRedis(t), process.Start(t, 1)
	redfence := address{"tcp", c.StartProxy(c.Nodes[0]).Client}
	seed := seed.New(t, *seedFlag)
	counts := &tally{rows: map[string]int{}, ruled: map[string]int{}}
	counts.streams(t, seed, redis, redfence)
	counts.caches(t, seed, redis.dial(t), redfence.dial(t))
	counts.silences(t, seed, redis.dial(t), redfence.dial(t))
	counts.dialogues(t, seed, redis, redfence)
	counts.endings(t, seed, redis, redfence)
}

// TestSameRepliesAcrossMoves compares through proxies that take their client to the next of three nodes between its commands, and
// sometimes lose the replies.
func TestSameRepliesAcrossMoves(t *testing.T) {
	t.Parallel()
	redis, seed := startRedis(t), seed.New(t, *seedFlag)
	shared := &moving{nodes: process.Start(t, 3).Nodes, draw: newDraw(seed, -60_001).Rand}
	seat := &moving{nodes: shared.nodes, draw: shared.draw, seat: 2}
	counts, count := &tally{rows: map[string]int{}, ruled: map[string]int{}}, *sequencesFlag/movesShare
	counts.sequences(t, seed, count, redis.dial(t), shared.dial(t), seat.dial(t))
	if *onlyFlag >= 0 {
		return
	}
	counts.dialogues(t, seed, redis, shared)
	t.Logf("on the shared port: %d moves, %d lost replies", shared.moves, shared.losses)
	if shared.moves < count || shared.losses < count/10 {
		t.Error("too few to show anything")
	}
}

// moving gives each connection a proxy of its own, so that the other connections stay where they are.
type moving struct {
	nodes         []*process.Node
	seat          int
	draw          *rand.Rand
	moves, losses int
}

// mover is the client of one proxy, and breaks that proxy's links to the nodes.
type mover struct {
	*moving
	t      *testing.T
	proxy  address
	client *conn
	dials  atomic.Int64
	link   atomic.Pointer[link] // the client's latest

	watches, queuedAdmin bool
}

func (at *moving) dial(t *testing.T) *conn {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := &mover{moving: at, t: t, proxy: address{"tcp", ln.Addr().String()}}
	p := proxy.New(proxy.Config{Nodes: []string{anyNode}, Seats: len(at.nodes[0].Seats), Dial: m.dialNode, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() { _ = p.Shutdown(t.Context()) }) // that context has ended, so it doesn't wait
	go p.Serve(ln, at.seat, nil)
	m.client = m.proxy.dial(t)
	return &conn{mover: m}
}

// anyNode is the only address that the proxy can reach, so it never moves by itself.
const anyNode = "any"

func (m *mover) dialNode(ctx context.Context, _, addr string) (net.Conn, error) {
	if addr != anyNode {
		return nil, net.ErrClosed
	}
	c, err := new(net.Dialer).DialContext(ctx, "tcp", m.nodes[int(m.dials.Add(1))%len(m.nodes)].Client)
	if err != nil {
		return nil, err
	}
	return &link{Conn: c, mover: m, closed: make(chan struct{})}, nil
}

// pipeline sends the commands in rounds, mostly of one.
func (m *mover) pipeline(commands [][]string) (all []answer, err error) {
	if l := m.link.Load(); l != nil && l.pinned.Load() && commands[0][0] == "reset" { // only a new connection can move again
		m.client.c.Close()
		m.client, m.watches = m.proxy.dial(m.t), false
		m.link.Store(nil)
	}
	for len(commands) > 0 {
		round := commands[:min(len(commands), []int{1, 1, 1, 2, 5}[m.draw.IntN(5)])]
		m.disturb(round)
		answers, err := m.client.pipeline(round)
		if err != nil {
			return nil, err
		}
		for i, a := range answers {
			m.note(round[i], a)
		}
		all, commands = append(all, answers...), commands[len(round):]
	}
	return all, nil
}

// note follows the state of the client's transaction.
func (m *mover) note(args []string, a answer) {
	switch spec, _ := fsm.Resolve(args); {
	case spec == nil || a.IsError():
	case a.Raw == "+QUEUED\r\n":
		m.queuedAdmin = m.queuedAdmin || spec.Has(fsm.Unrepeatable)
	case spec.Name == "watch":
		m.watches = true
	case spec.Name == "unwatch" || spec.Name == "exec" || spec.Name == "discard" || spec.Name == "reset":
		m.watches, m.queuedAdmin = false, false
	}
}

// disturb breaks the client's link before a round, or in place of its replies.
func (m *mover) disturb(round [][]string) {
	lose, l := m.draw.IntN(20) == 0, m.link.Load() // the proxy pauses before it resends, so that is rare
	switch {
	case l == nil || l.pinned.Load() || m.watches:
	case lose && m.survivesLoss(round):
		m.losses++
		l.doomed.Store(true)
	default:
		m.moves++
		l.Conn.Close()
		<-l.closed // otherwise the proxy might take the round for sent
	}
}

// survivesLoss reports whether a round must get Redis's replies when it is resent. An administrative command gets "outcome unknown", also
// within EXEC. So do the writes behind a login, SELECT or MULTI that fails, since it may have succeeded on the first node. A write
// behind WATCH aborts the transaction.
func (m *mover) survivesLoss(round [][]string) bool {
	for i, args := range round {
		switch spec, _ := fsm.Resolve(args); {
		case spec == nil:
		case spec.Has(fsm.Unrepeatable), spec.Has(fsm.Pins), spec.Name == "exec" && m.queuedAdmin:
			return false
		case i < len(round)-1 && (spec.Has(fsm.NoAuth) || spec.Name == "select" || spec.Name == "multi" || spec.Name == "watch"):
			return false
		}
	}
	return true
}

// link is a connection of a proxy to a node.
type link struct {
	net.Conn
	mover                   *mover
	pinned, doomed, closing atomic.Bool
	closed                  chan struct{} // by the proxy
}

func (l *link) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte(relay.Name+"\r\n$5\r\n"+relay.Hello)) {
		l.mover.link.Store(l)
	}
	if bytes.Contains(b, []byte(resptest.Command(relay.Name, relay.Pin))) {
		l.pinned.Store(true)
	}
	return l.Conn.Write(b)
}

func (l *link) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	if l.doomed.Load() {
		return 0, io.EOF
	}
	return n, err
}

func (l *link) Close() error {
	if !l.closing.Swap(true) {
		close(l.closed)
	}
	return l.Conn.Close()
}
