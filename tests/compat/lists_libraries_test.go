package compat_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// rivalLease is short, because malkusch/lock waits for a held lock for nearly its own lease.
const rivalLease = 2 * time.Second

// TestListsLibraries tries the guide's lists with each Redlock library that really runs: a replay has no quorum code to test.
// RMultiLock is no Redlock, and its program locks other names on a list of one.
func TestListsLibraries(t *testing.T) {
	servers, chains := startListServers(t), toolchains
	if !*movingFull {
		chains = []*toolchain{node}
	}
	for _, chain := range chains {
		libraries := slices.DeleteFunc(chain.selected(topology{masters: true}), func(l *library) bool {
			return l.Spoken || l.Name == "Redisson RMultiLock" || !*movingFull && l.Name != "redlock 5/ioredis 5"
		})
		if len(libraries) == 0 {
			continue
		}
		t.Run(chain.name, func(t *testing.T) {
			t.Parallel()
			run := chain.mustPrepare(t)
			for _, l := range libraries {
				t.Run(l.Name, func(t *testing.T) { tryLists(t, servers, run, l) })
			}
		})
	}
}

// tryLists checks that a holder with any bare majority excludes the adjacent lists. Many of the rivals' votes are ties.
func tryLists(t *testing.T, servers *listServers, run runner, l *library) {
	instances, pairs := map[masterList]*instance{}, adjacentLists(t)
	for _, p := range pairs {
		if list := p[0]; instances[list] == nil {
			instances[list] = servers.startInstance(t, run, l, list)
			tryWithoutMajority(instances[list], l, fmt.Sprint("lost", len(instances)))
		}
	}
	for i, p := range pairs {
		for j, majority := range p[0].majorities() {
			name := fmt.Sprint(i, ".", j)
			instances[p[0]].holdOn(name, majority)
			if instances[p[1]].ask("acquire", rivalLease.Milliseconds(), name).ok {
				t.Errorf("%s grants a lock that %s holds on %v", p[1], p[0], majority)
			}
		}
	}
	instances["A B C"].holdOn("control", []string{"B", "C"})
	process.Until(t, "the control, which skips a deployment, has two holders", func() bool {
		return instances["A R"].ask("acquire", rivalLease.Milliseconds(), "control").ok
	})
}

// tryWithoutMajority checks that a renewal and a release return when the holder is one vote short: a tie, if the list is even.
// The renewal may succeed only by acquiring votes again.
func tryWithoutMajority(in *instance, l *library, name string) {
	short := in.list.masters()[:in.list.quorum()-1]
	if l.None["extend"] == "" {
		in.holdOn(name, short)
		if in.ask("extend").ok && len(in.votes(name)) < in.list.quorum() {
			in.t.Errorf("%s renews a lock that only %v have", in.list, short)
		}
	}
	in.holdOn(name+".released", short)
	in.ask("release")
}
