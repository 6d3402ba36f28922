package server

import (
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/redlockcompat"
)

// Workarounds for single drivers and tools. Package redlockcompat knows the drivers by name. roles.go has the failover of
// StackExchange.Redis.

// driverState is what the workarounds remember of a connection.
type driverState struct {
	asksSettings bool        // see noteGreeting
	asksChannel  atomic.Bool // see noteGreeting
	knowsReplica atomic.Bool // the last role that roleForDriver returned is replica
	knewMaster   atomic.Bool // any of them was master
	returned     bool        // the client connected while mustLeave was true, and it has been since: see redirection
	closesEarly  atomic.Bool // see sendDriversAway
	debugRefused bool        // see noteScriptDebug
}

// asksEveryServer reports whether the driver sends CLUSTER or SENTINEL to learn the kind of server, whatever its user has configured.
func (c *connection) asksEveryServer() bool {
	return c.driver.asksSettings || redlockcompat.AsksEveryServer(c.libName)
}

// noteGreeting recognises StackExchange.Redis without its library name by a setting that it asks for before SENTINEL and CLUSTER, and by
// its channel. It must run before the permission check: most users may not run CONFIG.
func (c *connection) noteGreeting(spec *fsm.Spec, args []string) {
	isChannel := func(name string) bool { // the driver may have a channelPrefix
		return name == reconfigureChannel || redlockcompat.RemembersRoles(c.libName) && strings.HasSuffix(name, reconfigureChannel)
	}
	switch {
	case spec.Name == "config|get" && (strings.EqualFold(args[2], "slave-read-only") || strings.EqualFold(args[2], "replica-read-only")):
		c.driver.asksSettings = true
	case spec.Name == "subscribe" && isChannel(args[1]):
		c.driver.asksChannel.Store(true)
	case spec.Name == "reset", spec.Name == "unsubscribe" && (len(args) == 1 || slices.ContainsFunc(args[1:], isChannel)):
		c.driver.asksChannel.Store(false)
	}
}

// refreshChannel makes Lettuce's MasterReplica connection ask for the master again, which it does only after an event. It is the one event
// that Lettuce accepts without the name of its master, which a node that has just started may not know. Other drivers ignore it.
const refreshChannel = "failover-end"

// replicaChannel is where a Sentinel says after a failover that the former master is a replica. node-redis listens there, and not to
// +switch-master.
const replicaChannel = "+slave"

// askToRefresh sends the event of refreshChannel to a client of a Sentinel port that listens to all channels. It is also called when such a
// client subscribes, since it may have missed an announcement: a driver pauses up to 30 s between two attempts to reconnect, and an election
// takes less than a second. +switch-master can't be repeated for that: ioredis reconnects and subscribes again after each.
func (c *connection) askToRefresh() {
	if c.sentinel {
		c.subs.AnnounceIfAll(refreshChannel, "")
	}
}

// asksOneSentinel reports whether the driver, Lettuce, gives up after the first Sentinel that answers. It gets a guess of the master in place
// of an error.
func (c *connection) asksOneSentinel() bool { return redlockcompat.AsksOneSentinel(c.libName) }

// redirection returns MOVED for a command of a Cluster client that has come back to a node that can't serve, and false for all others.
func (c *connection) redirection(spec *fsm.Spec, args []string) (reply.Value, bool) {
	if !c.driver.returned || !c.login.authenticated || spec.Where != fsm.StateMachine || c.tx.open || !redlockcompat.LeavesOnlyIfMoved(c.libName) || !c.answersCluster() {
		return reply.Value{}, false
	}
	c.driver.returned = c.mustLeave()
	if !c.driver.returned {
		return reply.Value{}, false
	}
	v := c.view()
	to, ok := v.Address(v.Master, c.tls)
	if !ok || v.Master == v.Self {
		return reply.Value{}, false
	}
	c.sendAway()
	slot := 0 // for a command without a key, such as the SCRIPT LOAD before a holder's first renewal
	if keys, _ := spec.Keys(args); len(keys) > 0 {
		slot = fsm.Slot(keys[0])
	}
	why := "has no leader"
	if v.Serves {
		why = "is not ready"
	}
	// A connection doesn't show the mode of its driver. These ignore the words behind the address, and show them to users of other modes.
	return reply.Err("MOVED " + strconv.Itoa(slot) + " " + to.String() + " (this node " + why + ": not executed)"), true
}

var errNotDebugged = reply.Err("ERR the script was not run: a script can't be stepped through on a server that replicates it. " +
	"Run it without --ldb, or debug it on a redis-server")

// noteScriptDebug remembers that SCRIPT DEBUG was refused. redis-cli --ldb doesn't look at
// that reply and sends the script, which Redis would then run in a copy of its data. The
// script must not run on the real data: see checkState.
func (c *connection) noteScriptDebug(args []string) {
	if len(args) == 3 && strings.EqualFold(args[0], "script") && strings.EqualFold(args[1], "debug") {
		c.driver.debugRefused = !strings.EqualFold(args[2], "no")
	}
}
