package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/relay"
)

// answerProbe reports whether the node can serve a proxy.
func (c *connection) answerProbe(options []string) {
	s := c.server
	c.flushBatch()
	c.noteProxy(options)
	err := s.checkProbe(slices.Contains(options, relay.WithQuorum))
	latest := err == nil && slices.Contains(options, relay.WithLatest) && s.catchesUp()
	at := s.backend.Position()
	report := relay.Report{Node: s.cfg.NodeID, Cluster: at.Cluster, Alone: at.Members <= 1, Index: at.Applied, Latest: latest, Seats: int(at.Seats)}
	report.Level = relay.Level
	report.Listed = c.listedMembers(options)
	switch {
	case c.space != fsm.SharedSpace:
		report.Unready = "it is a seat: --addr takes the shared ports of the nodes"
	case err != nil:
		report.Unready = err.Error()
	}
	if slices.Contains(options, relay.WithMembers) && report.Unready == "" {
		c.writeMembers()
	}
	text, _ := json.Marshal(report) // strings and numbers can't fail
	c.writeFrame(relay.Ready, string(text))
}

var errNoQuorum = errors.New("no quorum has answered within a second")

// checkProbe returns why the node can't serve a proxy. With quorum it waits up to ProbeTimeout until it reaches one, so that the proxy
// learns of the end of an election at once.
func (s *Server) checkProbe(quorum bool) error {
	var noQuorum error
	if quorum && !s.leaving.Load() && !s.backend.Loading() {
		ctx, cancel := context.WithTimeout(s.ctx, ProbeTimeout)
		defer cancel()
		if s.backend.ConfirmContact(ctx) != nil {
			noQuorum = errNoQuorum
		}
	}
	return cmp.Or(s.ready(s.ctx), noQuorum)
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
