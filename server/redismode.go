package server

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/topology"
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

// redisMode returns the mode of the connection. A seat is a master of its own. The client of a unix socket has only this node, and
// would refuse to write to a replica.
func (c *connection) redisMode() string {
	mode := c.server.cfg.RedisMode
	if c.space != fsm.SharedSpace || c.unixSocket && mode != RedisModeAuto {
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
	if !hasRoles(c.redisMode()) {
		return topology.Replication{}
	}
	r := c.view().Replication(c.tls)
	c.noteRole(r)
	return r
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

// asksEveryServer reports whether the driver sends CLUSTER or SENTINEL to learn the kind of server, whatever its user has configured.
func (c *connection) asksEveryServer() bool {
	return c.asksSettings || redlockcompat.AsksEveryServer(c.libName)
}

// noteGreeting recognises StackExchange.Redis without its library name by a setting that it asks for before SENTINEL and CLUSTER. It
// must run before the permission check: most users may not run CONFIG.
func (c *connection) noteGreeting(spec *fsm.Spec, args []string) {
	if spec.Name == "config|get" && (strings.EqualFold(args[2], "slave-read-only") || strings.EqualFold(args[2], "replica-read-only")) {
		c.asksSettings = true
	}
}
