package server

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/relay"
)

// memberAddresses returns the addresses that the other members advertise for their shared ports and Sentinel ports, also those of members
// that are down. Clients count them for this cluster: see package onecluster. A node without a leader returns none, since it may be left
// over from before a restore. It doesn't wait for other nodes.
func (c *connection) memberAddresses() (addrs []string) {
	if leader, _ := c.server.backend.Leader(); leader == "" {
		return nil
	}
	ctx, cancel := context.WithCancel(c.server.ctx)
	cancel()
	view := c.server.directory.View(ctx)
	local := c.unixSocket || !address.IsExternal(c.addr) // for any other client, a loopback address is not that of a member
	for _, n := range view.Nodes {
		if n.Name == view.Self {
			continue
		}
		for _, e := range slices.Concat(n.Clients, n.Sentinels) {
			if addr := net.JoinHostPort(e.Host, strconv.Itoa(e.Port)); local || address.IsExternal(addr) {
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs
}

// listedMembers returns relay.Report.Listed for the options of a probe. It needs no login, since the proxy knows these addresses.
func (c *connection) listedMembers(options []string) string {
	for _, option := range options {
		if list, ok := strings.CutPrefix(option, relay.AboutListed); ok {
			listed := strings.Fields(list)
			return strings.Join(slices.DeleteFunc(c.memberAddresses(), func(addr string) bool { return !slices.Contains(listed, addr) }), " ")
		}
	}
	return ""
}
