package server

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/resp"
)

// The node's side of package relay: the requests of `redfence proxy`, and the frames. relay_state.go moves a connection's state between
// nodes, and relay_resend.go decides what a resent command gets.

// relayState is the state of a connection from a proxy.
type relayState struct {
	framed  atomic.Bool // between RELAY HELLO and RELAY PIN
	pinned  atomic.Bool
	round   relay.Round
	inRound bool
	number  uint64    // of the current request in its round
	spec    *fsm.Spec // of that request, nil if it is no valid command
	queued  int       // requests since MULTI
	resumed bool      // the connection continues one on another node, and has not finished a round of its own
	ended   string    // the error of the End frame
	login   password
	told    carriedState // in the last State frame
}

// processRequest executes a request of a client or a proxy.
func (c *connection) processRequest(req *resp.Request) {
	r := &c.relay
	if len(req.Args) > 1 && req.Args[0] == relay.Name && c.processRelay(req.Args) {
		return
	}
	inMulti := c.tx.open
	r.spec = nil
	if len(req.Args) == 3 && req.Args[0] == relay.Name && req.Args[1] == relay.Refuse && (r.inRound || r.pinned.Load()) {
		req.Refusal = req.Args[2]
	}
	c.processCommand(req)
	if !r.inRound {
		return
	}
	if r.queued++; !inMulti || !c.tx.open {
		r.queued = 0
	}
	if r.number++; r.number == r.round.Commands {
		c.endRound()
	}
}

// processRelay executes a request of a proxy. It returns false for one that is malformed or out of place, which is an unknown command.
func (c *connection) processRelay(args []string) bool {
	r := &c.relay
	switch verb, framed := args[1], r.framed.Load(); {
	case c.sentinel || r.inRound || r.pinned.Load():
		return false
	case verb == relay.Probe:
		c.answerProbe(args[2:])
	case verb == relay.Hello && len(args) >= 6 && !framed && c.lastCommand.Load() == nil:
		c.greetProxy(args[2], args[3], args[4], args[5])
	case verb == relay.Begin && len(args) >= 3 && framed && r.round.Decode(args[2]):
		r.inRound, r.number = true, 0
		if r.round.Commands == 0 {
			c.endRound()
		}
	case verb == relay.Pin && framed:
		r.framed.Store(false)
		r.pinned.Store(true)
	default:
		return false
	}
	return true
}

// endRound writes the replies of a round, and its frames.
func (c *connection) endRound() {
	r := &c.relay
	c.flushBatch()
	r.inRound = false
	r.resumed = r.resumed && r.round.Tag.Attempt == 0 // the round that resumes a connection has no attempt
	if c.closing.Stopped() || c.closing.Dropped() {
		return
	}
	if state := c.carriedState(); state != r.told {
		r.told = state
		c.writeFrame(relay.State, state.encode())
	}
	if r.round.Discover {
		c.writeMembers()
	}
	switch {
	case !c.tx.open:
		c.writeFrame(relay.Done, "")
	case c.tx.broken: // the state says all about it
		c.writeFrame(relay.Done, "0")
	default:
		c.writeFrame(relay.Done, strconv.Itoa(r.queued))
	}
}

func (c *connection) writeFrame(kind byte, payload string) {
	var buf [32]byte
	c.conn.WriteRaw(relay.AppendFrame(buf[:0], kind, payload))
}

// answerProbe reports whether the node can serve a proxy.
func (c *connection) answerProbe(options []string) {
	s := c.server
	c.flushBatch()
	err := s.ready(s.ctx)
	latest := err == nil && slices.Contains(options, relay.WithLatest) && s.catchesUp()
	at := s.backend.Position()
	report := relay.Report{Node: s.cfg.NodeID, Cluster: at.Cluster, Alone: at.Members <= 1, Index: at.Applied, Latest: latest, Seats: int(at.Seats)}
	switch {
	case c.space != fsm.SharedSpace:
		report.Unready = "it is a seat: --addr takes the shared ports of the nodes"
	case err != nil:
		report.Unready = err.Error()
	case at.EntryVersion < fsm.TagVersion:
		report.Unready = relay.NotUpgraded
	}
	if slices.Contains(options, relay.WithMembers) && report.Unready == "" {
		c.writeMembers()
	}
	text, _ := json.Marshal(report) // strings and numbers can't fail
	c.writeFrame(relay.Ready, string(text))
}

// catchesUp waits up to ProbeTimeout until the node has applied all acknowledged entries, and reports whether it has.
func (s *Server) catchesUp() bool {
	ctx, cancel := context.WithTimeout(s.ctx, ProbeTimeout)
	defer cancel()
	return s.backend.CatchUp(ctx) == nil
}

// writeMembers tells a proxy the addresses of all nodes, if its client has logged in. It doesn't wait for other nodes.
func (c *connection) writeMembers() {
	if !c.login.authenticated {
		return
	}
	ctx, cancel := context.WithCancel(c.server.ctx)
	cancel()
	view := c.server.directory.View(ctx)
	var addrs []string
	for i := range view.Nodes {
		e, ok := view.Address(view.Nodes[i].Name, c.tls)
		addr := net.JoinHostPort(e.Host, strconv.Itoa(e.Port))
		if ok && e.TLS == c.tls && (address.IsExternal(addr) || c.unixSocket || !address.IsExternal(c.addr)) { // else it is the proxy's host
			addrs = append(addrs, addr)
		}
	}
	c.writeFrame(relay.Members, strings.Join(addrs, " "))
}

// endsClient reports whether a reason to close a proxy's connection concerns its client. After any other reason the proxy reconnects.
func endsClient(why *closing.Reason) bool {
	return !why.Dropped && why != closing.Shutdown && why != closing.WriteFailed
}

// writeEnd tells the proxy to close its client, if the connection ends for such a reason.
func (c *connection) writeEnd() {
	if c.relay.framed.Load() && endsClient(c.closing.Reason()) && !c.closing.Dropped() {
		c.writeFrame(relay.End, c.relay.ended)
		c.flushConn()
	}
}

// endWith closes the connection after the current command. If it is a proxy's and why ends its client, the proxy answers all commands of the
// round with v.
func (c *connection) endWith(why *closing.Reason, v reply.Value) {
	c.relay.ended = v.Str
	c.Close(why, closing.AfterCommand)
}

// leaveToProxy closes the connection without a frame, so that the proxy sends the round again.
func (c *connection) leaveToProxy() {
	c.Close(closing.Unavailable, closing.AfterCommand)
	c.Close(closing.Unavailable, closing.Now)
}
