package compat_test

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// fault is a column of the failover table. failover.tmpl describes each.
type fault struct {
	name  string
	cause func(s servers, victim int)
	// bound is the longest time to the next lock that passes.
	bound time.Duration
	// outage is the time after which the other two machines start again, or 0. The measurement begins then.
	outage time.Duration
	// demotes makes the victim a follower first.
	demotes bool
	// holds adds a holder to each client, which must keep its lock.
	holds bool
	// mapsPorts gives the outer ports other numbers than the servers listen on.
	mapsPorts bool
}

// deadHost names the fault whose times docs/connecting.md shows.
const deadHost = "silent machine"

var faults = []*fault{
	{name: "kill", cause: kill, bound: giveUpAfter},
	{name: "follower killed", cause: kill, bound: giveUpAfter, demotes: true},
	{name: "partition", cause: servers.isolate, bound: 10 * time.Second, holds: true},
	{name: deadHost, cause: servers.silence, bound: giveUpAfter},
	{name: "full stop", cause: killAll, bound: giveUpAfter, outage: 3 * time.Second},
	{name: "port mapping", cause: kill, bound: giveUpAfter, mapsPorts: true},
}

func kill(s servers, victim int) { s.kill(victim) }

func killAll(s servers, victim int) {
	for _, machine := range append(others(victim), victim) {
		s.kill(machine)
	}
}

// met reports whether an outcome is within the bound of the fault.
func (f *fault) met(o outcome) bool {
	return !o.NoStart && !o.Stuck && !o.Lost && o.Seconds <= f.bound.Seconds()
}

// judge returns an error unless a client met the bound, or has default settings that miss it on Redis too and tuned ones to replace them.
func (f *fault) judge(v variant, o outcome) error {
	switch {
	case f.met(o):
		return nil
	case v.tuned || v.tuning == "":
		return fmt.Errorf("%s, %s: %s, and the page has no setting that helps", v.name(), f.name, o)
	case o.Redis == nil || f.met(*o.Redis):
		return fmt.Errorf("%s, %s: %s, but on Redis: %v", v.name(), f.name, o, o.Redis)
	}
	return nil
}

// servers are Redfence or Redis on three machines, which are known by their index. Clients reach them only through the machines' outer ports.
type servers interface {
	// machines returns the machines. The first port of each is the one that clients are told.
	machines() []*relay.Machine
	// master returns the machine that grants locks.
	master() int
	// demote makes another machine the master, if clients can stay with a former one.
	demote(machine int)
	kill(machine int)
	restart(machines ...int)
	// isolate cuts a machine off from the other two, but not from clients.
	isolate(machine int)
	silence(machine int)
	// set stores a lock with a lease on the machine's side of a partition, and reports whether it did.
	set(machine int, name string, lease time.Duration) bool
	// holder returns the owner of a lock on the machine's side of a partition, with the token if there is one, or "".
	holder(machine int, name string) string
}

func others(machine int) []int { return []int{(machine + 1) % 3, (machine + 2) % 3} }

// ownerOf returns the value of a string or the fields of a hash, or "" if the lock is free.
func ownerOf(t *testing.T, c *redis.Client, name string) string {
	owner, err := c.Get(t.Context(), name).Result()
	if redis.HasErrorPrefix(err, "WRONGTYPE") {
		var fields []string
		fields, err = c.HKeys(t.Context(), name).Result()
		owner = strings.Join(fields, " ")
	}
	if err != nil && err != redis.Nil {
		t.Errorf("the owner of %s: %v", name, err)
	}
	return owner
}

// awaitLease returns when a lease that begins now has ended by the servers' own clock.
func awaitLease(t *testing.T, s servers, machine int) {
	const name = namePrefix + "control"
	process.Until(t, "the majority grants a lock", func() bool { return s.set(machine, name, heldLease) })
	process.UntilWithin(t, 2*heldLease, "a lease that is not renewed ends", func() bool { return s.holder(machine, name) == "" })
}

// newPort returns a port whose server listens on another loopback address than clients use.
func newPort(t *testing.T, mapped bool) relay.Port {
	addrs := freeport.Addrs(t, 2)
	if !mapped {
		addrs[1] = addrs[0]
	}
	return relay.Port{Outer: addrs[0], Inner: net.JoinHostPort("127.0.0.2", portOf(addrs[1]))}
}

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

// openPorts opens the outer ports of a machine as soon as its servers listen.
func openPorts(t *testing.T, m *relay.Machine) {
	for _, p := range m.Ports() {
		process.Until(t, "a server listens on "+p.Inner, func() bool {
			conn, err := net.Dial("tcp", p.Inner)
			return err == nil && conn.Close() == nil
		})
	}
	t.Cleanup(m.Close)
	if err := m.Open(); err != nil {
		t.Fatal(err)
	}
}
