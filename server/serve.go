package server

import (
	"cmp"
	"errors"
	"net"
	"os"
	"runtime/debug"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/pubsub"
	"github.com/redfence/redfence/server/internal/resp"
	"github.com/redfence/redfence/server/internal/tracking"
)

// newConnection returns the connection of a client that has connected to an endpoint.
func newConnection(s *Server, conn net.Conn, from endpoint) *connection {
	now := time.Now()
	c := &connection{server: s, replyMemory: s.backend.Replies().Share(), arrival: arrival{
		id: s.conns.lastID.Add(1), addr: addressOf(conn.RemoteAddr(), conn.LocalAddr()), localAddr: addressOf(conn.LocalAddr(), conn.LocalAddr()),
		space: from.space, tls: from.tls != nil, sentinel: from.sentinel, unixSocket: conn.LocalAddr().Network() == "unix", connectedAt: now,
		endpoint: from,
	}}
	c.conn = resp.NewConn(conn, resp.Config{
		Totals: &s.stats.Traffic, TLS: from.tls, IdleTimeout: c.idleTimeout,
		KeepIdle: c.keepIdle,
		Closing:  c.readsNoMore, RepliesFull: s.backend.Replies().Full,
		Warn: func(text string, args ...any) { s.log.WarnLimited(text, append([]any{"client", c.addr}, args...)...) },
	})
	c.waits.Context, c.waits.Quota, c.waits.Ended = s.ctx, &s.waitQuota, c.waitEnded
	channels := c.space
	if c.sentinel {
		channels = pubsub.SentinelSpace
	}
	c.subs = s.notifier.Broker.NewSubscriber(c.conn, channels)
	c.subs.SetUser(c.listeningUser)
	c.cache.client = tracking.Client{ID: c.id, Conn: c.conn, Subscribed: c.takesInvalidations, Node: s.cfg.NodeID, Space: c.space, Addr: c.addr}
	c.activeAt.Store(now.UnixNano())
	c.resetState()
	c.updateClient()
	return c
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
	return time.Duration(c.server.idleSeconds.Load()) * time.Second
}

// readsNoMore reports whether the node has ended the connection. What a peer has sent before its own end stays readable: see hasLostProxy.
func (c *connection) readsNoMore() bool {
	why := c.closing.Reason()
	return why != nil && why != closing.Client
}

// keepIdle reports whether other links carry the commands of the idle connection, or closing it would end a wait or an ephemeral lock.
func (c *connection) keepIdle() bool {
	ids, notices := c.waits.Len()
	return time.Since(c.ActiveAt()) < c.idleTimeout() || ids > notices || c.server.releaser.MayHold(c.binding, c.server.notifier.CatchUp)
}

// serve executes the client's requests until the connection is closed.
func (c *connection) serve() {
	defer c.acceptNext()
	defer c.server.conns.remove(c)
	defer c.release()
	c.driver.returned = c.mustLeave()
	if err := c.conn.Handshake(); err != nil {
		c.Close(closing.TLSHandshake, closing.AfterCommand)
		if c.closing.Reason() == closing.TLSHandshake {
			c.server.stats.ProtocolErrors.Add(1)
			c.server.log.WarnLimited("TLS handshake with a client failed", "client", c.addr, "reason", err)
		}
		return
	}
	c.logInWithoutPassword()
	c.handshakeDone.Store(true)
	c.ticket.EvictIfSilent()
	var reqs []resp.Request
	for !c.closing.Stopped() {
		var err error
		reqs, err = c.readRequests(reqs)
		if err != nil {
			c.readFailed(err)
			return
		}
		if c.LastCommand() == nil && isRelay(&reqs[0]) { // a full node keeps a proxy's probes, which are no commands
			c.ticket.Spare()
		}
		c.processRequests(reqs)
		clear(reqs)
		if cap(reqs) > 1024 {
			reqs = nil
		}
	}
}

// processRequests executes the requests that were read together and replies in their order, with
// one write if the replies fit into one.
func (c *connection) processRequests(reqs []resp.Request) {
	now := time.Now()
	c.activeAt.Store(now.UnixNano())
	c.login.unconfirmed = reply.Value{}
	c.batch.readAt = c.server.clock.Cached(now)
	if c.subs.Active() {
		c.server.notifier.CheckLease()
		if c.closing.Dropped() {
			c.Close(cmp.Or(c.closing.Reason(), closing.Unavailable), closing.AfterCommand)
		}
	}
	c.startBeats()
	for i := range reqs {
		if c.closing.Stopped() || c.conn.Err() != nil { // the client gets no further replies
			break
		}
		if c.relay.pinned.Load() && isBye(&reqs[i]) {
			c.link.clientLeft = true
			c.Close(closing.Client, closing.AfterCommand)
			break
		}
		c.moreRequests = i+1 < len(reqs)
		c.processRequest(&reqs[i])
	}
	c.flushBatch()
	c.stopBeats()
	if c.relay.inRound && c.closing.Stopped() {
		c.yieldTurn()
	}
	c.flushReplies()
	if c.cache.mode != nil {
		c.server.notifier.Invalidations.Replied(&c.cache.client)
		c.forgetWritten()
	}
}

// readFailed closes the connection after an error of ReadRequests. It tells the client of a protocol error or an eviction.
func (c *connection) readFailed(err error) {
	why := c.lostReason()
	switch wrong, isWrong := errors.AsType[resp.ProtocolError](err); {
	case isWrong:
		why = closing.ProtocolError
		c.server.stats.ProtocolErrors.Add(1)
		c.conn.Write(reply.Err("ERR " + wrong.Error()))
		c.conn.Flush()
	case c.closing.Reason() == closing.Evicted:
		c.conn.Write(errs.MaxClients)
		c.conn.Flush()
	case c.ticket.Refusal != nil:
		why = closing.MaxClients
	case errors.Is(err, os.ErrDeadlineExceeded):
		why = closing.IdleTimeout
	}
	c.Close(why, closing.AfterCommand)
}

// release frees what a closed connection holds, and records the reason. It recovers from a panic: a bug ends one connection, not the node.
func (c *connection) release() {
	s := c.server
	if r := recover(); r != nil {
		c.endWith(closing.Panic, fsm.ErrUnknownOutcome)
		s.log.Error("closed a client connection after a panic; please report this bug", "client", c.addr, "panic", r, "stack", string(debug.Stack()))
	}
	s.stats.Closed[c.closing.Reason()].Add(1)
	c.writeEnd()
	s.log.Debug("closed client connection", "client", c.addr, "user", c.user, "reason", c.closing.Reason().Label)
	c.waits.Clear()
	c.endEphemeral()
	c.endSubscriptions()
	c.stopTracking()
	c.unreserve(c.reserved)
	c.conn.Release()
	c.ticket.Leave()
	c.replyMemory.Release()
	if c.batch.endWalk != nil {
		c.batch.endWalk()
	}
}
