package compat_test

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// service is a library whose instances go through the lists.
type service struct {
	name    string
	run     runner
	endsAtR bool
}

// TestListsFleet deploys the guide's lists there and back, with an old and a new instance of each library side by side.
func TestListsFleet(t *testing.T) {
	services, routes := []service{{name: "redsync/go-redis", run: golang.mustPrepare(t)}}, guideRoutes(t)
	if *movingFull {
		services = append(services,
			service{name: "redlock 5/ioredis 5", run: node.mustPrepare(t)},
			service{name: "pottery Redlock", run: python.mustPrepare(t)},
			service{name: "Redisson RedLock", run: withDefaultTimeout(java.mustPrepare(t)), endsAtR: true})
	} else {
		routes = routes[:1]
	}
	for _, r := range routes {
		t.Run("from "+string(r[0][0]), func(t *testing.T) {
			t.Parallel()
			followRoute(t, services, r)
		})
	}
	t.Run("control", func(t *testing.T) { replaceMaster(t, services) })
}

// withDefaultTimeout gives Redisson its own timeout of 3 s. It waits that long for a reply that a kill has lost.
func withDefaultTimeout(run runner) runner {
	return func(args ...string) *exec.Cmd {
		cmd := run(args...)
		cmd.Args = slices.Insert(cmd.Args, 1, "-Dredisson.timeout=3000")
		return cmd
	}
}

// deploy starts an instance on one of the lists, and waits until it answers.
func (s service) deploy(t *testing.T, servers *listServers, choice ...masterList) *instance {
	list := choice[len(choice)-1]
	if s.endsAtR {
		list = choice[0]
	}
	in := servers.startInstance(t, s.run, &library{Name: s.name}, list)
	in.ask("acquire", listsLease.Milliseconds(), "started")
	return in
}

func followRoute(t *testing.T, services []service, r route) {
	servers, back := startListServers(t), slices.Clone(r[:len(r)-1])
	slices.Reverse(back)
	var old []*instance
	for step, choice := range slices.Concat(r, back) {
		var next []*instance
		for _, s := range services {
			next = append(next, s.deploy(t, servers, choice...))
		}
		if step > 0 {
			for _, victim := range []string{"nothing", "A", "R"} {
				c := startContest(t, fmt.Sprint(step, victim), old, next)
				c.run(servers.victims[victim])
				logAt(t, "%s to %s, killed %s: %s", old[0].list, next[0].list, victim, c.summary())
			}
		}
		for _, in := range old {
			_ = in.cmd.Process.Kill() // its cleanup waits for it
		}
		old = next
	}
}

// replaceMaster is the control: R replaces C while a holder lacks the vote of A. The workers must record an overlap.
func replaceMaster(t *testing.T, services []service) {
	servers := startListServers(t)
	for _, s := range services {
		holder, rival := &worker{instance: s.deploy(t, servers, "A B C")}, &worker{instance: s.deploy(t, servers, "A B R")}
		holder.holdOn("control", []string{"B", "C"})
		process.Until(t, s.name+" gets a held lock", func() bool { return rival.lease("acquire", time.Hour.Milliseconds(), "control") })
		process.Until(t, s.name+" has two holders", func() bool {
			return holder.lease("extend") && rival.lease("extend") && holder.overlaps(rival)
		})
	}
}
