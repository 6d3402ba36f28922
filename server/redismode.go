package server

import (
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/internal/topology"
)

// The kind of Redis server that a node appears as. INFO, HELLO, ROLE, CONFIG, CLUSTER and SENTINEL all take it from this file. It never
// changes which data commands a node executes.

// Values of Config.RedisMode.
const (
	// RedisModeAuto appears as a standalone master that also answers CLUSTER and SENTINEL, except to drivers that ask every server.
	RedisModeAuto = "auto"
	// RedisModeStandalone appears as a master without replicas on every node.
	RedisModeStandalone = "standalone"
	// RedisModeReplicated appears as a master on the leader, and as its replica on the other nodes.
	RedisModeReplicated = "replicated"
	// RedisModeCluster appears as a Redis Cluster of one shard, with the roles of RedisModeReplicated.
	RedisModeCluster = "cluster"
)

// RedisModes returns the values of Config.RedisMode.
func RedisModes() []string {
	return []string{RedisModeAuto, RedisModeStandalone, RedisModeReplicated, RedisModeCluster}
}

// redisMode returns the mode of the connection. A seat is a master of its own. The client of a unix socket or of a proxy has one
// address, and would refuse to write to a replica.
func (c *connection) redisMode() string {
	mode := c.server.cfg.RedisMode
	if c.space != fsm.SharedSpace || c.proxied || c.unixSocket && mode != RedisModeAuto {
		return RedisModeStandalone
	}
	return mode
}

// serverMode returns redis_mode of INFO and mode of HELLO.
func (c *connection) serverMode() string {
	if c.redisMode() == RedisModeCluster {
		return RedisModeCluster
	}
	return redlockcompat.Mode
}

// replication returns the role of the node for ROLE, INFO, HELLO and CONFIG.
func (c *connection) replication() topology.Replication {
	if c.remembersRoles() {
		return c.roleForDriver()
	}
	if !hasRoles(c.redisMode()) {
		return topology.Replication{}
	}
	return c.view().Replication(c.tls)
}

// hasRoles reports whether only one node is the master in a mode.
func hasRoles(mode string) bool { return mode == RedisModeReplicated || mode == RedisModeCluster }

// answersCluster reports whether the connection has CLUSTER, READONLY, READWRITE and ASKING.
func (c *connection) answersCluster() bool {
	mode := c.redisMode()
	return mode == RedisModeCluster || mode == RedisModeAuto && !c.asksEveryServer()
}

// answersSentinel reports whether a connection that is not to a port for Sentinel clients has SENTINEL.
func (c *connection) answersSentinel() bool {
	mode := c.redisMode()
	return (mode == RedisModeAuto || mode == RedisModeReplicated) && !c.asksEveryServer()
}

// view returns the cluster as the client should see it.
func (c *connection) view() *topology.View {
	return c.server.viewAt(c.localAddr)
}

// viewAt returns the cluster as it is reported to clients that have connected to a local address.
func (s *Server) viewAt(local string) *topology.View {
	v := s.directory.View(s.ctx)
	if s.cfg.ExactAddresses {
		return v
	}
	return v.For(local)
}
