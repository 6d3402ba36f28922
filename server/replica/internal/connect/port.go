package connect

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/internal/lobby"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/secure"
)

const (
	// handshakeTimeout is how long a handshake may take.
	handshakeTimeout = 5 * time.Second
	// handshakesMax is how many connections may be without a finished handshake.
	handshakesMax = 64
	// acceptRetry is the pause after an accept that failed, as when there are no more file descriptors.
	acceptRetry = 100 * time.Millisecond
)

// Config has the settings of a Port, and what it needs of its node.
type Config struct {
	Listen string // host:port
	// TLS has the operator's certificate and CAs, nil for none. With TLSOptional, ends without a certificate are accepted, too.
	TLS         *secure.Identity
	TLSOptional bool
	// Secrets are the cluster secrets that other nodes may have. This node proves itself with the first. None means that nobody
	// has to prove anything. With SecretOptional, ends that have no secret are accepted, too.
	Secrets        []string
	SecretOptional bool
	Version        wire.Version

	NewListener func(addr string) (net.Listener, error)
	DialAddr    func(ctx context.Context, addr string) (net.Conn, error)

	Self     *peers.Self
	Peers    *peers.Store
	Log      *slog.Logger
	Limiter  *ratelog.Limiter
	Counters *counters.Counters
	Context  context.Context // ends when the node begins to close

	Hooks
}

// Hooks are functions of the node.
type Hooks struct {
	// EntryVersion returns the newest version of an entry in this node's log.
	EntryVersion func() byte
	// ServeFollower serves a connection of a follower, and ServeControl one for a control request, until it ends.
	ServeFollower func(conn net.Conn, node string, version wire.Version)
	ServeControl  func(net.Conn)
	// UnknownNode is called when a node that isn't on record connects.
	UnknownNode func()
	// Refused is called when another node has refused this one, or this one the other.
	Refused func(r *Refusal, purpose byte)
	// Counts returns false while raft must not call a node that has a disk, or get its answers. It may be nil.
	Counts func(node, disk string) bool
	// MembersOnly returns true while a member's disk id stands in for the cluster secret. An end without one is a stranger: it is told no
	// disk id, and is refused unless it has a cluster and comes with a control request. It may be nil.
	MembersOnly func() bool
	// IsStrangerAt returns true if a control request to an address must not tell this node's disk id. It may be nil.
	IsStrangerAt func(addr string) bool
}

// Port accepts and makes the connections of a node. Raft knows a node by its id, and its address is looked up at each dial.
type Port struct {
	Config
	listener net.Listener
	unknown  *lobby.Lobby // connections without a finished handshake, or for control requests
	forRaft  chan net.Conn
	raftEnd  chan struct{} // closed when raft wants no more connections
	raftOnce sync.Once

	mu       sync.Mutex
	conns    map[net.Conn]remote // all that are open
	versions map[string]wire.Version
	ready    bool // raft has started
	closed   bool
}

// remote is the node at the other end of a connection.
type remote struct{ node, disk string }

var _ raft.StreamLayer = (*Port)(nil)

// Open begins to listen. Serve must be started.
func Open(c Config) (*Port, error) {
	l, err := c.NewListener(c.Listen)
	if err != nil {
		return nil, fmt.Errorf("raft port %s: %w", c.Listen, err)
	}
	return &Port{
		Config: c, listener: l, unknown: lobby.New(handshakesMax), forRaft: make(chan net.Conn), raftEnd: make(chan struct{}),
		conns: map[net.Conn]remote{}, versions: map[string]wire.Version{},
	}, nil
}

// Address returns the address on which the port listens.
func (p *Port) Address() string { return p.listener.Addr().String() }

// Serve accepts connections until Shutdown.
func (p *Port) Serve() {
	if p.TLS != nil {
		go p.watchCertificate()
	}
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			if p.isClosed() {
				return
			}
			p.Log.Warn("raft port: accept failed", "error", err)
			if !sleep.For(acceptRetry, p.Context.Done()) {
				return
			}
			continue
		}
		conn = p.track(p.secured(conn))
		if conn == nil {
			return
		}
		go p.accept(conn, p.unknown.Enter(conn))
	}
}

// accept answers the handshake of a connection and passes the connection on.
func (p *Port) accept(conn net.Conn, guest *lobby.Guest) {
	defer guest.Leave()
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	theirs, err := wire.ReadHandshake(conn)
	verdict, prove := wire.Accepted, func(*wire.Handshake) {}
	if err == nil {
		verdict, prove, err = p.authenticate(conn, &theirs)
	}
	if err != nil {
		p.logTLSError("rejected peer connection: TLS handshake failed", conn.RemoteAddr().String(), err)
		conn.Close()
		return
	}
	if verdict == wire.Accepted {
		verdict = p.verify(&theirs)
	}
	stranger := p.isStranger(&theirs)
	if stranger && verdict == wire.Accepted && (theirs.Code != wire.ForControl || theirs.Cluster == "") {
		verdict = wire.Unproven
	}
	mine := p.handshake(codeFor(verdict), "")
	if stranger {
		mine.Disk = ""
	}
	if p.speaks(theirs.Version) {
		mine.Version = theirs.Version
	}
	prove(&mine)
	if _, err := conn.Write(mine.Append(nil)); err != nil || verdict != wire.Accepted {
		if verdict != wire.Accepted {
			p.countRefused(conn.RemoteAddr().String(), &theirs, verdict)
		}
		conn.Close()
		return
	}
	conn.SetDeadline(time.Time{})
	if theirs.Code != wire.ForControl { // a control request comes from any node
		guest.Leave()
	}
	p.pass(conn, &theirs, stranger)
}

// isStranger returns true if a dialer may only detect a split brain or an outdated disk.
func (p *Port) isStranger(theirs *wire.Handshake) bool {
	return p.MembersOnly != nil && p.MembersOnly() && p.Peers.Match(theirs.Node, theirs.Disk) != peers.SameDisk
}

// pass passes a connection to the part of the node that it is for.
func (p *Port) pass(conn net.Conn, theirs *wire.Handshake, stranger bool) {
	if p.Peers.Match(theirs.Node, theirs.Disk) == peers.SameDisk {
		p.Peers.NoteHost(theirs.Node, conn.RemoteAddr())
	}
	switch theirs.Code {
	case wire.ForRaft:
		p.identify(conn, theirs)
		select {
		case p.forRaft <- conn:
		case <-p.raftEnd:
			conn.Close()
		case <-p.Context.Done():
			conn.Close()
		}
	case wire.ForCommands:
		p.identify(conn, theirs)
		p.ServeFollower(conn, theirs.Node, theirs.Version)
	case wire.ForControl:
		p.ServeControl(controlConn{conn, theirs.Cluster, stranger})
	}
}

// controlConn is an accepted connection for a control request.
type controlConn struct {
	net.Conn
	cluster  string // of the other node, "" if it has none yet
	stranger bool   // see Port.isStranger
}

// IsForeign returns true if a connection that ServeControl got comes from a node of another cluster.
func (p *Port) IsForeign(conn net.Conn) bool {
	c, _ := conn.(controlConn)
	return p.isOtherCluster(c.cluster)
}

func (p *Port) isOtherCluster(cluster string) bool {
	return cluster != "" && cluster != p.Self.Get().Cluster
}

// IsStranger returns true if a connection that ServeControl got comes from a stranger: see Hooks.MembersOnly.
func IsStranger(conn net.Conn) bool {
	c, _ := conn.(controlConn)
	return c.stranger
}

// handshake returns this node's side of a handshake.
func (p *Port) handshake(code byte, target string) wire.Handshake {
	id := p.Self.Get()
	return wire.Handshake{Version: p.Version, Code: code, Cluster: id.Cluster, Node: id.Node, Disk: id.Disk, Arch: runtime.GOARCH, Target: target}
}

// speaks returns true if this node can talk to one with a version.
func (p *Port) speaks(v wire.Version) bool { return wire.Oldest <= v && v <= p.Version }

// versionVerdict returns the verdict on a version that this node doesn't speak.
func versionVerdict(v wire.Version) byte {
	if v < wire.Oldest {
		return wire.TooOld
	}
	return wire.OtherVersion
}

// verify returns the verdict on a handshake that authenticate has accepted.
func (p *Port) verify(h *wire.Handshake) byte {
	id := p.Self.Get()
	switch {
	case h.Target != "" && h.Target != id.Node:
		return wire.OtherNode
	case h.Arch != runtime.GOARCH:
		return wire.OtherArch
	case h.Code == wire.ForControl:
		return wire.Accepted // each request says which cluster it means
	case h.Code != wire.ForRaft && h.Code != wire.ForCommands:
		return wire.OtherVersion
	case id.Cluster == "":
		return wire.NotReady
	}
	if verdict := p.verifyMember(h, id.Cluster); verdict != wire.Accepted {
		return verdict
	}
	if !p.IsReady() {
		return wire.NotReady
	}
	return wire.Accepted
}

// verifyMember returns the verdict on a node that says it is a member of this node's cluster.
func (p *Port) verifyMember(h *wire.Handshake, cluster string) byte {
	if h.Cluster != cluster {
		return wire.OtherCluster
	}
	switch p.Peers.Match(h.Node, h.Disk) {
	case peers.OtherDisk:
		return wire.OtherDisk
	case peers.UnknownNode:
		p.UnknownNode()
		return wire.UnknownNode
	}
	if h.Version.EntryVersion() < p.EntryVersion() { // last, since only the verdicts above cause a protest
		return wire.OtherVersion
	}
	return wire.Accepted
}

func (p *Port) countRefused(from string, h *wire.Handshake, verdict byte) {
	p.Counters.LinksRefused.Add(1)
	if reason := wire.VerdictText(verdict); verdict != wire.NotReady && p.Limiter.Allow(reason, ratelog.RepeatMax) {
		p.Log.Warn("rejected peer connection", "reason", reason, "from", from, "node", h.Node, "target", h.Target, "disk", h.Disk, "cluster", h.Cluster)
	}
}

// track records a connection, so that Shutdown closes it. It returns nil if the port is closed already.
func (p *Port) track(conn net.Conn) net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		conn.Close()
		return nil
	}
	t := &tracked{Conn: conn, port: p}
	p.conns[t] = remote{}
	return t
}

// identify records the node at the other end of a connection, so that Disconnect finds it. If the node's record has changed
// since the handshake, it closes the connection.
func (p *Port) identify(conn net.Conn, h *wire.Handshake) {
	p.mu.Lock()
	p.conns[conn] = remote{h.Node, h.Disk}
	p.versions[h.Node] = h.Version
	p.mu.Unlock()
	if p.Peers.Match(h.Node, h.Disk) != peers.SameDisk {
		conn.Close()
	}
}

// MemberVersion returns the version that a node had when it last connected, and false if it has not yet.
func (p *Port) MemberVersion(node string) (wire.Version, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	v, ok := p.versions[node]
	return v, ok
}

type tracked struct {
	net.Conn
	port *Port
}

func (t *tracked) Close() error {
	t.port.mu.Lock()
	delete(t.port.conns, t)
	t.port.mu.Unlock()
	return t.Conn.Close()
}

// Disconnect closes the connections of nodes that have left or have another disk now.
func (p *Port) Disconnect(nodes []string) {
	p.mu.Lock()
	var ended []net.Conn
	for conn, at := range p.conns {
		if slices.Contains(nodes, at.node) && p.Peers.Match(at.node, at.disk) != peers.SameDisk {
			ended = append(ended, conn)
		}
	}
	p.mu.Unlock()
	for _, conn := range ended {
		conn.Close()
	}
}

// SetReady accepts connections for raft and of followers. It is called once raft has started.
func (p *Port) SetReady() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ready = true
}

// IsReady returns true while raft runs.
func (p *Port) IsReady() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.ready
}

func (p *Port) isClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}

// Shutdown closes the listener and every connection.
func (p *Port) Shutdown() {
	p.mu.Lock()
	p.closed = true
	conns := p.conns
	p.conns = map[net.Conn]remote{}
	p.mu.Unlock()
	p.listener.Close()
	for conn := range conns {
		conn.(*tracked).Conn.Close()
	}
}

// Accept returns raft's next connection. It is part of raft.StreamLayer.
func (p *Port) Accept() (net.Conn, error) {
	select {
	case conn := <-p.forRaft:
		return conn, nil
	case <-p.raftEnd:
		return nil, net.ErrClosed
	}
}

// Close ends Accept. It is part of raft.StreamLayer: raft calls it when it shuts down.
func (p *Port) Close() error {
	p.raftOnce.Do(func() { close(p.raftEnd) })
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ready = false
	return nil
}

// Addr returns this node's id, which is its address for raft. It is part of raft.StreamLayer.
func (p *Port) Addr() net.Addr { return NodeID(p.Self.Get().Node) }

// NodeID is a node id as an address.
type NodeID string

// Network returns "redfence".
func (NodeID) Network() string { return "redfence" }

func (id NodeID) String() string { return string(id) }
