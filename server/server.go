package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/redfence/redfence/server/audit"
	"github.com/redfence/redfence/server/console"
	"github.com/redfence/redfence/server/internal/ratelog"
	"github.com/redfence/redfence/server/lobby"
	"github.com/redfence/redfence/server/pubsub"
	"github.com/redfence/redfence/server/resp"
	"github.com/redfence/redfence/server/topology"
	"github.com/redfence/redfence/server/tracking"
)

// Config configures a Server. With only NodeID set it serves without a password, with Redis's
// limits.
type Config struct {
	NodeID  string
	Version string // of the binary, shown as redfence_version

	// Password is a password of the default user on this node, until an ACL rule replaces the passwords of that user; empty is none.
	Password string
	// ACLFile names a file with the users of a new cluster, which SeedUsers reads; empty is none.
	ACLFile string
	// ACLReplace makes SeedUsers replace the users that the cluster has.
	ACLReplace bool
	// CertificateUsers logs a client in as the user that its TLS certificate names, by a URI SAN or by the common name.
	CertificateUsers bool
	// VerifyClient is set if clients need a certificate, and reports whether they would be accepted with these. The console then takes
	// such a certificate or a password, and no user that has neither.
	VerifyClient func([]*x509.Certificate) bool
	// Audit receives a line of JSON for each event of package audit, nil for none. It must take lines without delay.
	Audit io.Writer
	// Advertised and Sentinels are the addresses of the shared port and of the ports for Sentinel clients, as clients reach them; tls://
	// begins those that speak TLS.
	Advertised, Sentinels []string
	// ExactAddresses says that an operator has stated Advertised. Otherwise a client that connects to another interface gets that
	// interface's address in place of a loopback address.
	ExactAddresses bool
	// SentinelNames are the names of the master that Sentinel clients may use; nil accepts any.
	SentinelNames []string
	// RedisMode is the kind of Redis server that the shared port appears as: one of RedisModes. Empty is RedisModeAuto.
	RedisMode string
	// Heartbeat is the time without a leader after which the nodes elect another one.
	Heartbeat time.Duration
	// MaxClients bounds the connections that have logged in; operators get a few more. 0 is
	// DefaultMaxClients. It is lowered to what the process may open.
	MaxClients int
	// IdleTimeout closes connections that send nothing for so long; 0 never does. It doesn't
	// concern connections that subscribe to channels, or hold an ephemeral lock or session.
	IdleTimeout time.Duration
	// NotifyKeyspaceEvents is Redis's setting of that name; empty is off.
	NotifyKeyspaceEvents string
	// MemoryMax is the memory limit in bytes, shown as maxmemory; the state machine enforces
	// it. 0 is none.
	MemoryMax uint64
	// ScriptBudget is shown as script-budget; the state machine enforces it. 0 is fsm.ScriptBudgetDefault.
	ScriptBudget uint64
	// BufferMemory, if not 0, lowers the bounds of unread messages and of tracked keys to so many bytes each, and that of unfinished
	// commands to twice as many.
	BufferMemory int64

	// DataDir is the directory of the node's data. The console shows how much room its disk has; empty is unknown.
	DataDir string

	// JoinSettings is the value of CONFIG GET join-settings: the settings that a new member needs, without secrets.
	JoinSettings string

	// Profiles adds /debug/pprof to Handler. It shows what the process does, and a client of it
	// can keep the process busy.
	Profiles bool

	// Elapsed is the clock that measures how long a grant has waited for its reply. It must not
	// stand still while the process or the computer sleeps; nil is the system's boot-time clock.
	Elapsed func() time.Duration
	Log     *slog.Logger // nil discards
}

// Server is the front end of one node. Its methods may be called from any goroutine.
type Server struct {
	mu        sync.Mutex // guards the maps and sentinels
	conns     map[int64]*connection
	sentinels int // connections of ports for Sentinel clients
	listeners map[net.Listener]endpoint

	announcing sync.Mutex // keeps the announcements of LeaderChanged in order

	sweeping     sync.Mutex  // held while UsersChanged looks at all connections
	usersChanged atomic.Bool // since the last look
	users        usersState
	audit        *audit.Log

	cfg         Config
	log         ratelog.Logger
	backend     Backend
	elapsed     func() time.Duration
	lastReading atomic.Pointer[clockReading] // of elapsed: see cachedClock
	// passwordMark is what other nodes learn of the password: see ComparePasswords.
	passwordMark   atomic.Pointer[string]
	started        time.Time
	ctx            context.Context // is cancelled when Shutdown stops waiting
	cancel         context.CancelFunc
	failing        atomic.Bool // see isFailing
	leaving        atomic.Bool // see Leave
	closing        atomic.Bool
	done           sync.WaitGroup // of connections
	lastID         atomic.Int64
	totals         resp.Totals  // of all connections
	blocked        atomic.Int64 // connections whose command waits
	purged         atomic.Int64 // unix nanoseconds of the last MEMORY PURGE that did something
	settings       settings
	slots          slots
	directory      *topology.Directory
	masters        masterNames
	stats          stats
	rate           rate
	broker         *pubsub.Broker
	invalidations  *tracking.Table
	keyEvents      keyEventsSwitch
	listening      listening
	misdirected    misdirected
	caughtUp       atomic.Int64 // when the last successful CatchUp began, by elapsed
	lease          subscriberLease
	catchingUp     singleflight.Group
	walkSlots      chan struct{} // places of commands that visit the whole keyspace: see WalksMax
	longReplySlots chan struct{} // places of long replies of the front end: see LongRepliesMax
	surveySlots    chan struct{} // the same for commands that query the other nodes
	slow           slowLog
	latency        latencyMonitor
	metrics        *metrics
	httpLobby      *lobby.Lobby
	console        *console.Console
	disconnects    disconnects
}

// New returns a Server in front of backend. It serves no clients before Serve.
func New(backend Backend, cfg Config) (*Server, error) {
	flags, ok := parseEventFlags(cfg.NotifyKeyspaceEvents)
	if !ok {
		return nil, errors.New("notify-keyspace-events: unknown letter in " + cfg.NotifyKeyspaceEvents)
	}
	if cfg.RedisMode = cmp.Or(cfg.RedisMode, RedisModeAuto); !slices.Contains(RedisModes(), cfg.RedisMode) {
		return nil, errors.New("redis-mode: unknown mode " + cfg.RedisMode)
	}
	s := &Server{
		cfg: cfg, log: ratelog.New(cfg.Log), backend: backend, elapsed: cfg.Elapsed, started: time.Now(),
		conns: map[int64]*connection{}, listeners: map[net.Listener]endpoint{},
		walkSlots: make(chan struct{}, WalksMax), longReplySlots: make(chan struct{}, LongRepliesMax), surveySlots: make(chan struct{}, LongRepliesMax),
		httpLobby: lobby.New(HTTPConnectionsMax), audit: audit.New(cfg.NodeID, cfg.Audit),
	}
	if s.elapsed == nil {
		s.elapsed = bootClock
	}
	s.users.init(backend, cfg.ACLFile)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	// A CLIENT KILL that arrives at another node, or after a restart, must find no other client.
	s.lastID.Store(int64(rand.Uint32N(1<<20)) << 32) // exact in JavaScript, too
	s.caughtUp.Store(math.MinInt64)
	s.lease.backend, _ = backend.(clusterBackend)
	s.settings.init(&cfg, s.log.Logger)
	s.directory = topology.New(topology.Announcement{Node: cfg.NodeID, Clients: cfg.Advertised, Sentinels: cfg.Sentinels}, backend, s.elapsed)
	s.directory.Heartbeat = cfg.Heartbeat
	s.masters.fixed = cfg.SentinelNames
	s.stats.init()
	s.broker = pubsub.NewBroker(s.listening.add)
	s.invalidations = tracking.NewTable()
	if cfg.BufferMemory > 0 {
		s.totals.Limit = cfg.BufferMemory
		s.invalidations.Limit(cfg.BufferMemory)
	}
	s.keyEvents.set = backend.SetKeyEvents
	s.listening.init(backend.SetListens)
	s.slow.init()
	s.metrics = newMetrics(s)
	s.console = newConsole(s)
	s.setEventFlags(flags)
	if hasRoles(cfg.RedisMode) {
		go s.watchRole()
	}
	return s, nil
}

// Serve accepts connections for a keyspace (fsm.SharedSpace or a seat's number) until the
// listener fails. It returns nil after Shutdown. It closes ln.
func (s *Server) Serve(ln net.Listener, space uint8) error {
	return s.accept(ln, endpoint{space: space})
}

// ServeTLS is Serve for clients that speak TLS.
func (s *Server) ServeTLS(ln net.Listener, space uint8, config *tls.Config) error {
	return s.accept(ln, endpoint{space: space, tls: config})
}

// ServeSentinel is Serve for clients that look for the master by Redis Sentinel. config is nil for no TLS.
func (s *Server) ServeSentinel(ln net.Listener, config *tls.Config) error {
	return s.accept(ln, endpoint{tls: config, sentinel: true})
}

// endpoint has what the connections of a listener have in common.
type endpoint struct {
	space    uint8
	tls      *tls.Config // nil for none
	sentinel bool
}

func (s *Server) accept(ln net.Listener, to endpoint) error {
	defer ln.Close()
	s.mu.Lock()
	closing := s.closing.Load()
	s.listeners[ln] = to
	s.mu.Unlock()
	if closing {
		return nil
	}
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.listeners, ln)
	}()
	return s.acceptLoop(ln, to)
}

// startConnection starts the connection of a connection. It returns false for a Sentinel client if there are too many: it has no
// login, so it takes its slot at once.
func (s *Server) startConnection(conn net.Conn, from endpoint) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing.Load() {
		conn.Close()
		return true
	}
	c := newConnection(s, conn, from)
	if most := s.settings.maxClients(); !c.sentinel {
		s.slots.wait(c)
	} else if c.hasSlot = s.sentinels < max(1, most/SentinelClientsPart) && s.slots.take(c, "", 0, most) == noShortage; c.hasSlot {
		s.sentinels++
	} else {
		return false
	}
	s.conns[c.id] = c
	s.done.Add(1)
	go c.serve()
	return true
}

// removeConnection removes a connection that has ended.
func (s *Server) removeConnection(c *connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c.id)
	s.slots.remove(c)
	if c.sentinel {
		s.sentinels--
	}
	s.done.Done()
}

// connectionCount returns the number of connections.
func (s *Server) connectionCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// portText returns the port of the first listener for the lowest keyspace, for CONFIG GET port
// and tls-port.
func (s *Server) portText(secure bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	port, lowest := "0", 256
	for ln, to := range s.listeners {
		if p := portOf(ln.Addr().String()); p != "0" && !to.sentinel && int(to.space) < lowest && (to.tls != nil) == secure {
			port, lowest = p, int(to.space)
		}
	}
	return port
}

// allConnections returns the present connections by id, without those whose connection is closed.
func (s *Server) allConnections() []*connection {
	s.mu.Lock()
	defer s.mu.Unlock()
	return sortedConnections(s.conns)
}

// Leave announces that the node is about to end: /readyz fails from now on, so that load
// balancers leave it, while clients are still served.
func (s *Server) Leave() { s.leaving.Store(true) }

// Shutdown stops accepting connections and reading requests, waits for the replies to the
// requests that were read, and closes all connections. If ctx ends first, it gives up the commands
// that are still in flight and tells their clients, if they read within FarewellTime.
func (s *Server) Shutdown(ctx context.Context) error {
	defer s.cancel()
	ended := s.close()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
	}
	s.cancel()
	timer := time.NewTimer(FarewellTime)
	defer timer.Stop()
	select {
	case <-ended:
	case <-timer.C:
		for _, c := range s.allConnections() {
			c.kill()
		}
	}
	return ctx.Err()
}

// close stops accepting connections and reading requests. It returns a channel that is closed when
// all connections have ended.
func (s *Server) close() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closing.Store(true)
	for ln := range s.listeners {
		ln.Close()
	}
	for _, c := range s.conns {
		c.conn.Interrupt()
	}
	ended := make(chan struct{})
	go func() {
		s.done.Wait()
		close(ended)
	}()
	return ended
}

// errClosing is why a node that closes isn't ready.
var errClosing = errors.New("the server is closing")
