package compat_test

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// deployment is three nodes and a proxy, all with default settings.
type deployment struct {
	*redfenceServers
	proxy *process.Node
}

func startDeployment(t *testing.T) deployment {
	if runtime.GOOS != "linux" {
		testenv.Missing(t, "Linux, to drop packets")
	}
	s := deployment{redfenceServers: startRedfence(t, inCluster, false).(*redfenceServers)}
	var addrs []string
	for _, m := range s.fronts {
		addrs = append(addrs, m.Addr())
	}
	s.proxy = process.NewProxy(t, strings.Join(addrs, ","))
	s.proxy.Start()
	s.proxy.Ready()
	return s
}

// nodeFault is a fault of one node that the clients of a proxy must not notice.
type nodeFault struct {
	name  string
	cause func(s deployment, victim int) (heal func())
}

var nodeFaults = []nodeFault{
	{"killed", func(s deployment, victim int) func() {
		s.kill(victim)
		accept := s.peers.Refuse(s.cluster.Nodes[victim]) // as the port of a dead process does
		return func() {
			accept()
			s.restart(victim)
		}
	}},
	{"paused", func(s deployment, victim int) func() {
		s.cluster.Nodes[victim].Stop()
		return s.cluster.Nodes[victim].Continue
	}},
	{"silenced", func(s deployment, victim int) func() {
		s.silence(victim)
		return func() {
			s.fronts[victim].Close()
			s.cluster.Nodes[victim].Continue()
			openPorts(s.t, s.fronts[victim])
		}
	}},
	{"cut off", func(s deployment, victim int) func() {
		return s.peers.Drop(s.t, s.cluster.Nodes[victim], process.Both, relay.DropAll)
	}},
	{"restarted", func(s deployment, victim int) func() {
		stopped := inBackground(func() error {
			defer s.fronts[victim].Close()
			return s.cluster.Nodes[victim].Terminate()
		})
		return func() {
			if err := <-stopped; err != nil {
				s.t.Errorf("a graceful stop: %v", err)
			}
			s.restart(victim)
		}
	}},
}

// inUse returns the proxy's node.
func (s deployment) inUse() int { return slices.Index(s.cluster.Nodes, s.cluster.NodeOf(s.proxy)) }

// cast makes a node the leader, or a follower.
func (s deployment) cast(machine int, leads bool) {
	process.Until(s.t, "the victim has its role", func() bool {
		leader, next := s.master(), machine
		if (leader == machine) == leads {
			return true
		}
		if !leads {
			next = others(machine)[0]
		}
		// A transfer can time out on a busy machine.
		_ = s.cluster.Nodes[leader].Redis().Do(s.t.Context(), "REDFENCE", "TRANSFER", s.cluster.Nodes[next].ID).Err()
		return false
	})
	s.cluster.Ready()
}

func roleName(leads bool) string {
	if leads {
		return "leader"
	}
	return "follower"
}
