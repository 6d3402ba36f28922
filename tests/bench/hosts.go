package main

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

// hostedSystem is a system on three hosts with a delay between them.
type hostedSystem struct {
	name    string
	leader  func() int // the index of its host; 0 for Redis
	open    func(leader int) (fleet, error)
	metrics []string // the HTTP address of each node; nil for Redis, which doesn't count fsyncs
}

// distance is the round trip between the hosts.
type distance struct {
	RoundTrip time.Duration `json:"round_trip_ns"`
	Measured  time.Duration `json:"measured_round_trip_ns"`
}

func (d distance) heading() string {
	return fmt.Sprintf("\n### %g ms between the hosts (measured: %.2f ms)\n\n", millis(d.RoundTrip), millis(d.Measured))
}

// atEachDistance calls measure with new servers for each round trip, or for that of -rtt.
func atEachDistance(t *testing.T, r *report, measure func(*testing.T, distance, []hostedSystem)) {
	trips := roundTrips
	if *rttFlag > 0 {
		trips = []time.Duration{*rttFlag}
	}
	for _, trip := range trips {
		t.Run(trip.String(), func(t *testing.T) {
			delay, measured := calibrate(t, r, trip)
			measure(t, distance{trip, measured}, hostedSystems(t, r, delay))
		})
	}
}

func hostedSystems(t *testing.T, r *report, delay time.Duration) (all []hostedSystem) {
	if path, err := exec.LookPath(*redisFlag); err != nil {
		r.NotRun[redlock3FsyncName] = err.Error()
	} else {
		all = append(all, hostedSystem{redlock3FsyncName, func() int { return 0 }, acrossHosts(t, delay, startRedis(t, path, 3, true)), nil})
	}
	if path, err := exec.LookPath(*etcdFlag); err != nil {
		r.NotRun[etcdTxnName] = err.Error()
	} else {
		addrs := startEtcd(t, path, func(peers []string) []string { return startDelay(t, delay, peers) })
		open := func(leader int) (fleet, error) { return openEtcd(addrs[leader:leader+1], 1, true) }
		all = append(all, hostedSystem{etcdTxnName, leaderByMetric(t, addrs, "etcd_server_is_leader"), open, addrs})
	}
	all = append(all, hostedRedfence(t, delay, "", "")...)
	r.Old = *oldFlag
	if r.Old != "" {
		all = append(all, hostedRedfence(t, delay, process.Released(t, r.Old), oldSuffix)...)
	}
	return all
}

func hostedRedfence(t *testing.T, delay time.Duration, binary, suffix string) []hostedSystem {
	c := process.New(t, 3)
	var peers, seats, metrics, members []string
	for i, n := range c.Nodes {
		peers, seats, metrics = append(peers, n.Raft), append(seats, n.Seats[i]), append(metrics, n.HTTP)
	}
	for i, addr := range startDelay(t, delay, peers) {
		members = append(members, c.Nodes[i].ID+"="+addr)
	}
	for _, n := range c.Nodes {
		n.Bin, n.Args = binary, []string{"--cluster", strings.Join(members, ",")}
		n.Start()
	}
	c.Ready()
	leader := leaderByMetric(t, metrics, "redfence_is_leader")
	shared := func(host int) (fleet, error) { return openDefaultRedlock(c.Nodes[host].Client), nil }
	all := []hostedSystem{
		{leaderName + suffix, leader, shared, metrics},
		{followerName + suffix, leader, func(host int) (fleet, error) { return shared((host + 1) % 3) }, metrics},
		{seatsName + suffix, leader, acrossHosts(t, delay, seats), metrics},
	}
	if binary != "" {
		return all
	}
	var proxies []*process.Node
	for _, n := range c.Nodes {
		proxies = append(proxies, c.StartProxy(n))
	}
	atFollower := func(leader int) *process.Node { return proxies[(leader+1)%3] }
	return append(all,
		hostedSystem{proxyName, leader, func(host int) (fleet, error) { return openDefaultRedlock(atFollower(host).Client), nil }, metrics},
		hostedSystem{proxySeatsName, leader, func(host int) (fleet, error) { return openDefaultRedlock(atFollower(host).Seats...), nil }, metrics})
}

// acrossHosts returns a function that opens redsync on one host: it reaches that host's master directly, and the others with the delay.
func acrossHosts(t *testing.T, delay time.Duration, masters []string) func(host int) (fleet, error) {
	remote := startDelay(t, delay, masters)
	return func(host int) (fleet, error) {
		addrs := slices.Clone(remote)
		addrs[host] = masters[host]
		return openDefaultRedlock(addrs...), nil
	}
}

// openDefaultRedlock opens redsync with its default expiry of 8 s, which gives an acquire a timeout of 400 ms. As by go-redis's
// default, it limits the wait for a connection and interrupts no command. Otherwise each timeout would close a connection, and an overload
// would measure how fast the proxy accepts new ones.
func openDefaultRedlock(addrs ...string) fleet {
	var clients plainFleet
	for _, addr := range addrs {
		clients = append(clients, redis.NewClient(&redis.Options{Addr: addr, PoolSize: openConnections, MaxRetries: -1}))
	}
	return redlockOn(clients)
}

func leaderByMetric(t *testing.T, addrs []string, name string) func() int {
	return func() (host int) {
		process.Until(t, "there is a leader", func() bool {
			host = slices.IndexFunc(addrs, func(addr string) bool { return scrape(t, addr)[name] == 1 })
			return host >= 0
		})
		return host
	}
}
