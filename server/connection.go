package server

import (
	"errors"
	"fmt"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/memory"
	"github.com/redfence/redfence/server/pubsub"
	"github.com/redfence/redfence/server/resp"
	"github.com/redfence/redfence/server/tracking"
)

// connection is the connection of one client. Its own goroutine (serve) reads requests, executes
// them and replies. Other goroutines push messages to conn, read what mu guards, and close the
// connection.
type connection struct {
	mu             sync.Mutex // guards connectionInfo and waiting; only the own goroutine writes connectionInfo
	connectionInfo            // embedded: c.name, c.db, ...
	waiting        waitState
	departure

	server        *Server
	id            int64
	space         uint8
	tls           bool // the client speaks TLS
	sentinel      bool // of a port for Sentinel clients
	unixSocket    bool
	addr          string
	localAddr     string
	connectedAt   time.Time
	conn          *resp.Conn
	activeAt      atomic.Int64 // unix nanoseconds of the last command
	handshakeDone atomic.Bool  // the TLS handshake is over, if there is one
	dropped       atomic.Bool  // the node closes the connection through no fault of the client
	lastCommand   atomic.Pointer[fsm.Spec]
	knownRole     atomic.Int32 // of this node, as the driver remembers it: see watchRole

	slot       slotState
	hasSlot    bool          // slot.taken, for the own goroutine
	refusal    reply.Value   // why the connection gets no slot, once it was told
	expiry     *time.Timer   // see setExpiry
	turnedAway atomic.Bool   // see turnAway
	ended      chan struct{} // is closed with the connection

	authenticated bool
	credential    credential         // by which the connection has its user
	provisional   bool               // the node may have had old users then: see checkLogin
	unconfirmed   reply.Value        // why that could not be checked for the current requests
	users         *acl.Users         // as of the last command
	acl           *acl.User          // the connection's user among them
	replyOff      bool               // after CLIENT REPLY OFF
	skipNextReply bool               // after CLIENT REPLY SKIP
	replySkipped  bool               // the current command is the one after it
	reserved      int                // bytes that the node keeps for the connection
	debugRefused  bool               // SCRIPT DEBUG was refused: so is the next script
	asksSettings  bool               // the driver asks every server what it is: see noteGreeting
	hasWritten    bool               // this node may not have applied its writes yet: see awaitOwnWrites
	inExec        bool               // the front end's commands of a MULTI are being executed
	closing       bool               // the connection ends after the replies that are due
	pushed        bool               // replies to the current requests were pushed
	client        fsm.Client         // the connection as the state machine sees it
	tx            transaction        // MULTI and WATCH
	subs          *pubsub.Subscriber // channels
	track         *tracking.Mode     // nil without client tracking
	tracked       tracking.Client    // the connection in the invalidation table
	caching       string             // "yes" or "no" after CLIENT CACHING
	writtenKeys   map[string]bool    // with client tracking: keys that the batch may write; "" for all
	batch         batch              // commands for the state machine
	binding       uint64             // id of the connection in ephemeral locks, 0 for none yet
	bound         bool               // the client has asked for an ephemeral lock
	replyMemory   *memory.Share      // memory of the replies that are not written yet
}

// newConnection makes the connection of a client that has connected to an endpoint.
func newConnection(s *Server, conn net.Conn, from endpoint) *connection {
	now := time.Now()
	c := &connection{
		server: s, id: s.lastID.Add(1), space: from.space, tls: from.tls != nil, sentinel: from.sentinel, connectedAt: now,
		addr: addressOf(conn.RemoteAddr(), conn.LocalAddr()), localAddr: addressOf(conn.LocalAddr(), conn.LocalAddr()),
		unixSocket: conn.LocalAddr().Network() == "unix", replyMemory: s.backend.Replies().Share(), ended: make(chan struct{}),
	}
	c.conn = resp.NewConn(conn, resp.Config{
		Totals: &s.totals, TLS: from.tls, IdleTimeout: c.idleTimeout, KeepIdle: c.mayHoldEphemeral,
		Closing: func() bool { return s.closing.Load() || c.dropped.Load() }, RepliesFull: s.backend.Replies().Full,
		Warn: func(text string, args ...any) { s.log.WarnLimited(text, append([]any{"client", c.addr}, args...)...) },
	})
	channels := c.space
	if c.sentinel {
		channels = pubsub.SentinelSpace
	}
	c.subs = s.broker.NewSubscriber(c.conn, channels)
	c.subs.SetUser(c.listeningUser)
	c.tracked = tracking.Client{ID: c.id, Conn: c.conn, Subscribed: c.subs.Active, Node: s.cfg.NodeID, Space: c.space, Addr: c.addr}
	c.activeAt.Store(now.UnixNano())
	c.resetState()
	c.updateClient()
	return c
}

// resetState sets the state in which a connection begins, and to which RESET returns. The login comes after it.
func (c *connection) resetState() {
	c.conn.SetProtocol(2)
	c.unreserve(c.tx.bytes + c.tx.watchedBytes)
	c.tx = transaction{}
	c.stopTracking()
	c.replyOff, c.replySkipped, c.skipNextReply, c.debugRefused = false, false, false, false
	c.mu.Lock()
	c.user = acl.Default
	c.name, c.db, c.queued, c.redirect, c.noEvict, c.noTouch = "", 0, -1, -1, false, false
	c.mu.Unlock()
}

// addressOf returns the address of one end of a connection as clients see it. The far end of a
// unix socket has no address: it is shown as the near one with port 0, as in Redis.
func addressOf(a, local net.Addr) string {
	if a.Network() == "unix" {
		return local.String() + ":0"
	}
	return a.String()
}

// idleTimeout returns how long the client may be silent, 0 for ever. Subscribers may be.
func (c *connection) idleTimeout() time.Duration {
	if c.subs.Active() {
		return 0
	}
	return c.server.settings.idleTimeout()
}

// serve runs the connection until the connection ends.
func (c *connection) serve() {
	defer c.close()
	c.returned = c.mustLeave()
	c.closing = !c.handshake()
	c.handshakeDone.Store(true)
	c.refuseIfSilent()
	var reqs []resp.Request
	for !c.closing {
		var err error
		reqs, err = c.conn.ReadRequests(reqs[:0])
		if err != nil {
			c.writeLastError(err)
			return
		}
		c.processRequests(reqs)
		clear(reqs)
		if cap(reqs) > 1024 {
			reqs = nil
		}
	}
}

// handshake completes the TLS handshake, if there is one. It returns false if the client is refused.
func (c *connection) handshake() bool {
	err := c.conn.Handshake()
	if err != nil && !c.server.closing.Load() && !c.turnedAway.Load() {
		c.server.stats.protocolErrors.Add(1)
		c.server.log.WarnLimited("a client was refused at the TLS handshake", "client", c.addr, "reason", err)
	}
	if err == nil {
		c.logInWithoutPassword()
	}
	return err == nil
}

// processRequests executes the requests that were read together and replies in their order, with
// one write if the replies fit into one.
func (c *connection) processRequests(reqs []resp.Request) {
	now := time.Now()
	c.activeAt.Store(now.UnixNano())
	c.unconfirmed = reply.Value{}
	c.batch.readAt = c.server.cachedClock(now)
	if c.subs.Active() {
		c.server.checkLease()
		c.closing = c.closing || c.dropped.Load()
	}
	for i := range reqs {
		if c.closing || c.conn.Err() != nil { // the client gets no further replies
			break
		}
		c.processCommand(&reqs[i])
	}
	c.flushBatch()
	c.flushReplies()
	if c.track != nil {
		c.server.invalidations.Replied(&c.tracked)
		c.forgetWritten()
	}
}

// flushReplies writes the replies, and waits for those that were pushed.
func (c *connection) flushReplies() {
	flush := c.conn.Flush
	if c.pushed {
		c.pushed = false
		flush = c.conn.FlushAll
	}
	if flush() != nil {
		c.closing = true
	}
}

// writeLastError tells the client why its connection ends, if that is its fault or a lack of slots.
func (c *connection) writeLastError(err error) {
	var wrong resp.ProtocolError
	switch {
	case errors.As(err, &wrong):
		c.server.stats.protocolErrors.Add(1)
		c.conn.Write(reply.Err("ERR " + wrong.Error()))
	case c.turnedAway.Load():
		c.conn.Write(errs.MaxClients)
	default:
		return
	}
	c.conn.Flush()
}

// close frees what the connection holds. After a panic it logs the reason: a bug ends one connection,
// not the node.
func (c *connection) close() {
	if r := recover(); r != nil {
		c.server.log.Error("a connection ended in a bug", "client", c.addr, "panic", r, "stack", string(debug.Stack()))
	}
	c.endEphemeral()
	c.subs.Leave()
	c.stopTracking()
	c.unreserve(c.reserved)
	c.conn.Release()
	close(c.ended)
	c.setExpiry(nil)
	c.replyMemory.Release()
	if c.batch.endWalk != nil {
		c.batch.endWalk()
	}
	c.server.removeConnection(c)
}

// kill closes the connection from another goroutine.
func (c *connection) kill() {
	c.conn.Close()
	c.wakeWait()
}

// reserve counts n more bytes that the node keeps for the connection. It returns false if that
// would exceed the limit of a connection or that of all.
func (c *connection) reserve(n int) bool {
	if c.reserved+n > c.heldMax() || !c.conn.Reserve(n) {
		return false
	}
	c.reserved += n
	return true
}

// heldMax returns how many bytes the node keeps for the connection at most.
func (c *connection) heldMax() int {
	if c.sentinel {
		return SentinelHeldMax
	}
	return HeldMax
}

// unreserve frees n bytes of reserve.
func (c *connection) unreserve(n int) {
	c.reserved -= n
	c.conn.Unreserve(n)
}

func heldTooMuch(limit int) reply.Value {
	return reply.Err(fmt.Sprintf("ERR too much is queued, watched or listened to: the limit is %d bytes a connection, or less while the input buffers of the node are full", limit))
}
