package proxy

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/resp"
)

// Config configures a Proxy. Nodes, Dial and Log are required.
type Config struct {
	// Nodes has addresses of shared ports, the preferred one first.
	Nodes []string
	// Seats is the number of seats that the proxy serves: none, or all of the cluster's.
	Seats int
	// MaxClients bounds the open connections of clients; 0 is DefaultMaxClients.
	MaxClients int
	// Dial connects to a node, with TLS if it has any. name is the address as it was given or announced, and addr one that it resolves to.
	Dial func(ctx context.Context, name, addr string) (net.Conn, error)
	// Resolve returns the addresses of one of Nodes. With nil each stands for itself.
	Resolve func(ctx context.Context, name string) ([]string, error)
	// Host and Version describe the proxy to the nodes.
	Host, Version string
	// Lookup is origin.Lookup. With nil the nodes learn no processes.
	Lookup func([]net.Conn) []origin.Process
	Log    *slog.Logger
}

// Proxy serves clients through the nodes of one cluster. Its methods are safe for concurrent use.
type Proxy struct {
	mu    sync.Mutex // guards lanes, free, and the start and end of sessions
	lanes uint64     // how many were used so far
	free  []uint64   // the most recently used one last, so that the others expire

	cfg       Config
	stream    uint64
	router    *router
	processes processes
	order     order
	pools     map[poolName]*pool // guarded by the order's lock
	dials     chan struct{}      // has an element for each link that connects
	large     chan struct{}      // has an element for each link that may hold heldLarge
	totals    resp.Totals
	counters  counters
	log       ratelog.Logger

	counted   context.Context // ends when a client counts subscribers: from then on, subscriptions may be locks
	noteCount context.CancelFunc

	draining atomic.Bool     // Shutdown has begun
	closing  context.Context // ends when Shutdown stops waiting for clients
	shutdown context.CancelFunc
	closed   context.Context // ends when it stops waiting for rounds
	close    context.CancelFunc
	sessions sync.WaitGroup
}

// New returns a proxy that has begun to look for a node. It must be ended by Shutdown.
func New(cfg Config) *Proxy {
	cfg.MaxClients = cmp.Or(cfg.MaxClients, DefaultMaxClients)
	cfg.Host = origin.Word(cmp.Or(cfg.Host, "unknown"))
	p := &Proxy{cfg: cfg, log: ratelog.New(cfg.Log), stream: randomID(), large: make(chan struct{}, largeRoundsMax)}
	p.pools = map[poolName]*pool{}
	p.dials = make(chan struct{}, dialsMax)
	p.closed, p.close = context.WithCancel(context.Background())
	p.closing, p.shutdown = context.WithCancel(p.closed)
	p.counted, p.noteCount = context.WithCancel(context.Background())
	p.processes.due = make(chan *visit)
	if cfg.Lookup != nil {
		go p.processes.run(p.closed, cfg.Lookup)
	}
	p.router = newRouter(p.closed, &p.cfg, &p.counters, &p.processes)
	return p
}

// randomID comes from the kernel, so that the copies of a VM that was cloned or rolled back don't take one round for another.
func randomID() uint64 {
	var b [8]byte
	rand.Read(b[:]) // it never fails
	return binary.LittleEndian.Uint64(b[:])
}

// Serve accepts clients of the shared port (0) or of a seat until Shutdown ends, and closes ln. config is nil for no TLS.
func (p *Proxy) Serve(ln net.Listener, seat int, config *tls.Config) {
	defer context.AfterFunc(p.closing, func() { ln.Close() })()
	defer ln.Close()
	for {
		conn, err := ln.Accept()
		switch {
		case err == nil:
			p.accept(conn, seat, config)
		case errors.Is(err, net.ErrClosed):
			return
		default: // such as a lack of file descriptors
			p.log.WarnLimited("failed to accept a connection, retrying", "address", ln.Addr().String(), "error", err)
			if !sleep.For(probeInterval, p.closing.Done()) {
				return
			}
		}
	}
}

func (p *Proxy) accept(conn net.Conn, seat int, config *tls.Config) {
	if p.IsFull() {
		p.counters.rejected.Add(1)
		p.log.WarnLimited("connections are refused: maxclients is reached", "maxclients", p.cfg.MaxClients)
		if config == nil { // a handshake would hold up the listener
			_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
			_, _ = conn.Write([]byte("-ERR max number of clients reached\r\n")) // the connection is closed in any case
		}
		conn.Close()
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing.Err() != nil {
		conn.Close()
		return
	}
	p.counters.clients.Add(1)
	p.sessions.Go(func() {
		defer p.endSession()
		from := origin.New(p.cfg.Host, conn.RemoteAddr())
		defer p.processes.add(from, conn)()
		newSession(p, conn, seat, from, config).serve()
	})
}

func (p *Proxy) endSession() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.counters.clients.Add(-1)
	p.stopIfDrained()
}

// stopIfDrained ends Shutdown's wait once the last client has left. The lock is held.
func (p *Proxy) stopIfDrained() {
	if p.draining.Load() && p.counters.clients.Load() == 0 {
		p.shutdown()
	}
}

// IsFull reports whether new clients are refused.
func (p *Proxy) IsFull() bool { return p.counters.clients.Load() >= int64(p.cfg.MaxClients) }

// Ready returns nil if a node is ready, and otherwise the reason. At the start it waits for the first probes.
func (p *Proxy) Ready(ctx context.Context) error {
	if p.draining.Load() {
		return errors.New("the proxy is shutting down")
	}
	return p.router.ready(ctx)
}

// Shutdown makes the proxy unready, and serves on until its last client has left or ctx ends. Then it closes the connections, each after
// its round in flight, unless that is a wait. It returns an error if rounds were still in flight after finishTime.
func (p *Proxy) Shutdown(ctx context.Context) error {
	p.mu.Lock()
	p.draining.Store(true)
	p.stopIfDrained()
	p.mu.Unlock()
	sleep.Until(p.closing.Done(), ctx.Done())
	p.mu.Lock()
	p.shutdown()
	p.mu.Unlock()
	limit := time.AfterFunc(finishTime, p.close)
	p.sessions.Wait()
	p.close()
	if !limit.Stop() {
		return errors.New("shutdown timed out with commands in flight")
	}
	return nil
}

// borrowTag returns the tag of a new round. No other round uses its lane until returnTag.
func (p *Proxy) borrowTag() fsm.Tag {
	t := fsm.Tag{Stream: p.stream, Round: randomID()}
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.free) - 1; last >= 0 {
		t.Lane, p.free = p.free[last], p.free[:last]
		return t
	}
	p.lanes++
	t.Lane = p.lanes
	return t
}

func (p *Proxy) returnTag(t fsm.Tag) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, t.Lane)
}
