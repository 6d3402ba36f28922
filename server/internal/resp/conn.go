package resp

import (
	"cmp"
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm/reply"
)

// Totals counts what all connections of a node transfer and hold. Each field may be read
// at any time.
type Totals struct {
	// Limit, if not 0, lowers the bound of OutputHeld to so many bytes, and that of InputHeld to twice as many. It must not change.
	Limit int64

	BytesRead    atomic.Int64
	BytesWritten atomic.Int64
	// InputHeld is how many bytes the node keeps for requests that are still arriving or being
	// executed, and what the server adds to that. What an idle connection keeps doesn't count. See
	// InputHeldMax.
	InputHeld atomic.Int64
	// OutputHeld is how many bytes of messages wait for clients to read them.
	OutputHeld atomic.Int64

	// pipelineClosed is when a connection was last closed for the room that its pipeline
	// took, as UnixNano.
	pipelineClosed atomic.Int64
	users          userTable
}

// InputMax returns the bound of InputHeld: InputHeldMax, or less by Limit. Pipelines whose clients don't read may take half of it.
func (t *Totals) InputMax() int64 { return min(InputHeldMax, cmp.Or(2*t.Limit, InputHeldMax)) }

// outputMax returns the bound of OutputHeld.
func (t *Totals) outputMax() int64 { return min(unreadTotalMax, cmp.Or(t.Limit, unreadTotalMax)) }

// Config is what a Conn needs to know of its server. All fields but TLS are required.
// The functions may be called from any goroutine.
type Config struct {
	Totals *Totals
	TLS    *tls.Config // nil for a connection in the clear

	// IdleTimeout returns how long ReadRequests may wait for the client, 0 for ever.
	IdleTimeout func() time.Duration
	// KeepIdle is called when IdleTimeout has passed. If it returns true, the time begins again. It may be nil.
	KeepIdle func() bool
	// Closing reports whether the server closes and reads no further requests.
	Closing func() bool
	// RepliesFull reports whether replies of other clients wait for memory.
	RepliesFull func() bool
	// Warn logs a warning about the client.
	Warn func(text string, args ...any)
}

// Conn is the connection of one client. One goroutine owns it: it reads requests and
// writes replies. The methods Push, StartPushes, TryWrite, Protocol, Interrupt, Unread, Closed and
// Close may be called from any goroutine.
type Conn struct {
	cfg Config
	*transport
	user        *userTotals
	requests    requestReader
	replies     replyWriter
	encoder     encoder
	protocol    atomic.Int32
	interrupted chan struct{} // of capacity 1: Interrupt, which ends a read that is under way, sends
}

// NewConn returns a Conn for a client that has connected. It speaks RESP2 first, and
// limits requests as before AUTH.
func NewConn(nc net.Conn, cfg Config) *Conn {
	c := &Conn{cfg: cfg, user: cfg.Totals.users.join(""), interrupted: make(chan struct{}, 1)}
	c.requests = requestReader{totals: cfg.Totals, idleTimeout: cfg.IdleTimeout, keepIdle: cfg.KeepIdle, closing: cfg.Closing}
	if d, ok := nc.(detached); ok {
		c.transport, c.requests.deadlineSet = d.transport, true
	} else {
		c.transport = newTransport(nc, cfg.TLS)
	}
	c.stall.client, c.requests.conn = c, c.conn
	c.requests.held = holding{node: &cfg.Totals.InputHeld, user: &c.user.input}
	c.replies.init(c.conn, cfg.Totals, c.user)
	c.encoder.out = &c.replies
	c.SetProtocol(2)
	return c
}

// ReadRequests waits until at least one whole request has been read, and appends to reqs
// all that came with it. Before SetAuthenticated(true) it appends one at a time, since the
// limits of the next request depend on it. The client is to be told of a ProtocolError;
// each error but ErrClosing ends the connection.
func (c *Conn) ReadRequests(reqs []Request) ([]Request, error) {
	reqs, err := c.requests.next(reqs)
	if err == errProxyHeader {
		c.cfg.Warn("closed a connection that sent a PROXY protocol header; turn that off in the load balancer")
	}
	return reqs, err
}

// SetAuthenticated says whether the client has logged in: before, its requests may be
// small only.
func (c *Conn) SetAuthenticated(yes bool) { c.requests.framer.authenticated = yes }

// Protocol returns the version of the protocol in which replies are written, 2 or 3.
func (c *Conn) Protocol() int { return int(c.protocol.Load()) }

// SetProtocol changes the protocol for the replies that are written from now on.
func (c *Conn) SetProtocol(version int) {
	c.protocol.Store(int32(version))
	c.encoder.protocol = version
}

// Write appends a reply to those that Flush writes. Long ones are written earlier, piece by
// piece. An error is returned by the next Flush, and by Err.
func (c *Conn) Write(v reply.Value) {
	c.encoder.value(v)
	if c.encoder.full() {
		c.encoder.write(true)
	}
}

// WriteRaw is Write for bytes that are already encoded. It doesn't keep b.
func (c *Conn) WriteRaw(b []byte) {
	for len(b) > 0 {
		n := min(len(b), writeChunk)
		c.encoder.buf, b = append(c.encoder.buf, b[:n]...), b[n:]
		if c.encoder.full() {
			c.encoder.write(true)
		}
	}
}

// Flush writes the replies to the client, and waits until it has taken them.
func (c *Conn) Flush() error { return c.encoder.flush() }

// FlushAll is Flush that also waits for the messages that were pushed before.
func (c *Conn) FlushAll() error {
	if err := c.Flush(); err != nil {
		return err
	}
	return c.replies.write(nil, false)
}

// CanTryWrite reports whether TryWrite can write anything on this connection.
func (c *Conn) CanTryWrite() bool { return c.try != nil }

// TryWrite writes as much of b as the socket takes without blocking, and returns the number of bytes. Another goroutine may call it while
// the connection's own has flushed and doesn't write. That goroutine must then write and flush the rest.
func (c *Conn) TryWrite(b []byte) int {
	if !c.CanTryWrite() {
		return 0
	}
	return c.replies.tryWrite(c.try, b)
}

// Err returns the error of the last write, nil if there was none.
func (c *Conn) Err() error { return c.encoder.err }

// StartPushes has messages written that others push while the owner reads. It must be
// called before the first Push that isn't followed by FlushAll.
func (c *Conn) StartPushes() { c.replies.startPushes() }

// HoldPushes makes the messages that are pushed from now on wait for the next Flush, and follow its replies.
func (c *Conn) HoldPushes() {
	c.encoder.partial = true
	c.encoder.err = cmp.Or(c.encoder.err, c.replies.write(nil, true))
}

// Push queues a message that Append has encoded behind the replies written so far, and
// returns at once. It returns false if the client is gone or reads too slowly: its
// connection is then closed.
func (c *Conn) Push(message []byte) bool { return c.replies.push(message) }

// Unread returns how many bytes wait for the client to read them.
func (c *Conn) Unread() int { return c.replies.unread() }

// Closed reports whether the connection has failed or was closed.
func (c *Conn) Closed() bool { return c.replies.closed() }

// Close closes the connection without waiting for unwritten replies. It may be called
// more than once.
func (c *Conn) Close() { c.replies.close() }

// Release closes the connection and frees what it holds. Only the owner may call it, last.
func (c *Conn) Release() {
	c.Close()
	c.requests.release()
	c.cfg.Totals.users.leave(c.user)
}
