package compat_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/tests/internal/process"
)

// listServers is five Redis masters and three nodes, by the names of the guide. R and S1 are on the same node.
type listServers struct {
	clients map[string]*redis.Client
	victims map[string]killable
}

type killable interface {
	restartable
	Kill()
}

func startListServers(t *testing.T) *listServers {
	nodes := process.Start(t, 3).Nodes
	s := &listServers{clients: map[string]*redis.Client{}, victims: map[string]killable{"R": nodes[0]}}
	addrs := map[string]string{"R": nodes[0].Client, "S1": nodes[0].Seats[0], "S2": nodes[1].Seats[1], "S3": nodes[2].Seats[2]}
	for _, name := range masterList("A B C D E").masters() {
		master := redisserver.Start(t, "redis-server", redisserver.Durable...)
		addrs[name], s.victims[name] = master.Addr, master
	}
	for name, addr := range addrs {
		s.clients[name] = process.NewClient(addr)
		t.Cleanup(func() { s.clients[name].Close() })
	}
	return s
}

// instance is a running program with one library and one list.
type instance struct {
	stepper
	servers *listServers
	prefix  string // of its locks' names
	list    masterList
}

func (s *listServers) startInstance(t *testing.T, run runner, l *library, list masterList) *instance {
	var addrs []string
	for _, m := range list.masters() {
		addrs = append(addrs, s.clients[m].Options().Addr)
	}
	prefix := namePrefix + l.slug() + ":"
	return &instance{startStepper(t, run(l.Name, urls(strings.Join(addrs, ",")), prefix, "steps"), 3*programLimit), s, prefix, list}
}

// votes returns a lock's key on each master of the list that has one. Libraries add prefixes of their own.
func (in *instance) votes(name string) map[string]string {
	votes := map[string]string{}
	for _, m := range in.list.masters() {
		keys, err := in.servers.clients[m].Keys(in.t.Context(), "*"+in.prefix+name).Result()
		if err != nil {
			in.t.Fatal(err)
		}
		for _, key := range keys {
			votes[m] = key
		}
	}
	return votes
}

// holdOn acquires a new name for an hour, and keeps only the votes of some masters, as if the others had been unreachable.
func (in *instance) holdOn(name string, masters []string) {
	if !in.ask("acquire", time.Hour.Milliseconds(), name).ok {
		in.t.Fatalf("%s doesn't grant a free lock", in.list)
	}
	process.Until(in.t, "every master has voted", func() bool { return len(in.votes(name)) == len(in.list.masters()) })
	for m, key := range in.votes(name) {
		if !slices.Contains(masters, m) && in.servers.clients[m].Del(in.t.Context(), key).Val() != 1 {
			in.t.Fatalf("can't delete %s on %s", key, m)
		}
	}
}
