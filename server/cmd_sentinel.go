package server

import (
	"strconv"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/catalog"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/topology"
)

// Every node is a Sentinel to clients that look for the master by one: on the shared port, and on ports of their own, which need no login
// since they tell nothing but addresses.

// sentinelCommands are the commands of ports for Sentinel clients, without their subcommands.
var sentinelCommands = map[string]bool{
	"auth": true, "command": true, "hello": true, "info": true, "ping": true, "psubscribe": true, "punsubscribe": true, "quit": true, "reset": true,
	"role": true, "sentinel": true, "subscribe": true, "unsubscribe": true,
	"client|getname": true, "client|id": true, "client|info": true, "client|setinfo": true, "client|setname": true, "client|tracking": true,
}

// knows reports whether there is a command on the port of the connection.
func (c *connection) knows(spec *fsm.Spec) bool {
	if c.sentinel {
		return sentinelCommands[spec.Name] || sentinelCommands[catalog.BaseName(spec)]
	}
	return spec.Group != "sentinel" || c.answersSentinel()
}

func (c *connection) sentinelView() *topology.Sentinel {
	return &topology.Sentinel{View: c.view(), TLS: c.tls, Port: c.sentinel, DownAfter: c.server.cfg.Heartbeat}
}

// aboutMaster returns the handler of a command whose argument is the name of a master.
func aboutMaster(run func(s *topology.Sentinel, name string) (reply.Value, bool)) handler {
	return func(c *connection, args []string) reply.Value {
		if c.server.masters.accept(args[2]) {
			if v, ok := run(c.sentinelView(), args[2]); ok {
				return v
			}
		}
		return reply.Err("ERR No such master with that name")
	}
}

// sentinelMasterAddress executes SENTINEL GET-MASTER-ADDR-BY-NAME. Without a quorum it returns null, after which most drivers ask the next
// Sentinel. A guess would suit predis, but with --redis-mode replicated it can name a replica, and redis-rb then asks no other Sentinel.
func sentinelMasterAddress(c *connection, args []string) reply.Value {
	s := c.sentinelView()
	at, ok := s.MasterAddress(c.tls)
	if !ok && s.View.Master != s.Self && c.asksOneSentinel() {
		at, ok = s.Address(s.View.Master, c.tls) // a guess is better than this node
	}
	if !ok || !c.server.masters.accept(args[2]) {
		return reply.Value{Kind: reply.NilArray}
	}
	return reply.Strings([]string{at.Host, strconv.Itoa(at.Port)})
}

// sentinelMaster executes SENTINEL MASTER. Without a quorum it refuses drivers: node-redis asks the next Sentinel after an error, but not
// after a master that is down.
func sentinelMaster(c *connection, args []string) reply.Value {
	if c.libName != "" && !c.asksOneSentinel() && c.server.directory.HasLostQuorum() {
		return errs.NoLeader
	}
	return aboutMaster((*topology.Sentinel).Master)(c, args)
}

func sentinelMasters(c *connection, _ []string) reply.Value {
	s, out := c.sentinelView(), reply.List()
	for _, name := range c.server.masters.names() {
		if v, ok := s.Master(name); ok {
			out.Elems = append(out.Elems, v)
		}
	}
	return out
}

// always makes a handler for aboutMaster of a reply that there always is.
func always(run func(*topology.Sentinel) reply.Value) func(*topology.Sentinel, string) (reply.Value, bool) {
	return func(s *topology.Sentinel, _ string) (reply.Value, bool) { return run(s), true }
}
