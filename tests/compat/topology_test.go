package compat_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

// topology is a way to be connected to Redfence.
type topology struct {
	name string
	// masters says that the client is told three masters: seats.
	masters bool
	// dead says that one of them can't be reached.
	dead bool
	// restricted says that each library has a user with no more rights than it needs.
	restricted bool
	// finds is how the client finds one of three nodes by itself, and another when that one dies: a mode of the programs, or "".
	finds string
	// proxied says that the client connects to redfence proxy.
	proxied bool
	// sample has the only libraries that the gate runs in it, or is nil for all.
	sample []string
	// start returns the URLs of the servers, with commas between them. A topology with a mode has none: see findNodes.
	start func(t *testing.T) (addresses string)
}

// topologies lists all of them, in the order of the modes in the matrix.
var topologies = []topology{
	{name: "one node", start: func(t *testing.T) string {
		return urls(process.Start(t, 1).Nodes[0].Client)
	}},
	{name: "follower of three", start: func(t *testing.T) string {
		c := process.Start(t, 3)
		return urls(c.Others(c.Leader())[0].Client)
	}},
	{name: "seats of three nodes", masters: true, start: func(t *testing.T) string {
		return urls(seats(process.Start(t, 3), 0, 1, 2))
	}},
	{name: "seats, a node dead", masters: true, dead: true, start: func(t *testing.T) string {
		c := process.Start(t, 3)
		addrs := seats(c, 0, 1, 2)
		c.Nodes[2].Kill()
		c.Leader()
		return urls(addrs)
	}},
	{name: "seats of one node", masters: true, start: func(t *testing.T) string {
		return urls(seats(process.Start(t, 3), 1, 1, 1))
	}},
	{name: "TLS, restricted user", restricted: true, start: startRestricted},
	{name: "Sentinel", finds: bySentinels},
	{name: "Cluster", finds: inCluster},
	{name: "several endpoints", finds: ofEndpoints},
	{name: "proxy, shared port", proxied: true, sample: sharedSample, start: func(t *testing.T) string { return urls(startProxied(t).Client) }},
	{name: "proxy, seats", proxied: true, masters: true, sample: seatsSample, start: func(t *testing.T) string {
		return urls(strings.Join(startProxied(t).Seats, ","))
	}},
}

// The libraries that the gate runs through the proxy. They cover scripts, transactions, blocking commands, subscriptions and tracking.
var (
	sharedSample = []string{
		"Redisson RLock", "redis-py 8 Lock", "python-redis-lock", "portalocker", "redlock 5/ioredis 5", "rueidislock", "redis-plus-plus, transactions",
	}
	seatsSample = []string{"redsync/go-redis", "redlock 5/ioredis 5", "pottery Redlock"}
)

// mainTopologies are those of the gate: the shared port and the seats of a cluster, and of a proxy.
const mainTopologies = "follower of three|seats of three nodes|proxy"

// skips reports whether a library is left out because the topology runs only its sample. -topology and -only turn that off.
func (top topology) skips(l *library) bool {
	return top.sample != nil && *where == mainTopologies && *only == "" && !slices.Contains(top.sample, l.Name)
}

func (top topology) wanted() bool { return top.matches(*where) }

// matches reports whether the name contains one of the strings of a list, which | separates.
func (top topology) matches(list string) bool {
	return slices.ContainsFunc(strings.Split(list, "|"), func(part string) bool { return strings.Contains(top.name, part) })
}

// startProxied starts three nodes, and returns a proxy that prefers a follower.
func startProxied(t *testing.T) *process.Node {
	c := process.Start(t, 3)
	return c.StartProxy(c.Others(c.Leader())[0])
}

func urls(addresses string) string {
	return "redis://" + strings.ReplaceAll(addresses, ",", ",redis://")
}

// seats lists the seat ports, seat i on the i-th of the named nodes.
func seats(c *process.Cluster, nodes ...int) string {
	var addrs []string
	for seat, node := range nodes {
		addrs = append(addrs, c.Nodes[node].Seats[seat])
	}
	return strings.Join(addrs, ",")
}

func TestSamplesNameLibraries(t *testing.T) {
	for _, top := range topologies {
		for _, name := range top.sample {
			if !listed()[name] || !named(name).runsIn(top) {
				t.Errorf("%s is not a library that runs in the topology %q", name, top.name)
			}
		}
	}
}
