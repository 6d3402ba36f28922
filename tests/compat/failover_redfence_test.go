package compat_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// redfenceServers are three nodes with default settings.
type redfenceServers struct {
	t       *testing.T
	cluster *process.Cluster
	peers   *process.Network
	fronts  []*relay.Machine
}

func startRedfence(t *testing.T, mode string, mapped bool) servers {
	s := &redfenceServers{t: t}
	s.cluster, s.peers = process.NewApart(t, 3)
	for _, n := range s.cluster.Nodes {
		shared := newPort(t, mapped)
		n.Client, n.Args = shared.Inner, append(n.Args, "--advertise", shared.Outer)
		ports := []relay.Port{shared}
		if mode == bySentinels {
			sentinel := newPort(t, mapped)
			ports = []relay.Port{sentinel, shared}
			n.Args = append(n.Args, "--sentinel-listen", sentinel.Inner)
			if mapped {
				n.Args = append(n.Args, "--sentinel-advertise", sentinel.Outer)
			}
		}
		s.fronts = append(s.fronts, relay.New(ports...))
	}
	s.restart(0, 1, 2)
	s.cluster.Ready()
	for _, l := range failoverLibraries() {
		setUser(t, s.cluster.Nodes[0], l.slug(), l.rules())
	}
	return s
}

func (s *redfenceServers) machines() []*relay.Machine { return s.fronts }

func (s *redfenceServers) master() int { return slices.Index(s.cluster.Nodes, s.cluster.Leader()) }

func (s *redfenceServers) demote(machine int) {
	next := s.cluster.Nodes[others(machine)[0]]
	if err := s.cluster.Nodes[machine].Redis().Do(s.t.Context(), "REDFENCE", "TRANSFER", next.ID).Err(); err != nil {
		s.t.Fatal(err)
	}
	s.cluster.Ready()
}

func (s *redfenceServers) kill(machine int) {
	s.fronts[machine].Close()
	s.cluster.Nodes[machine].Kill()
}

func (s *redfenceServers) restart(machines ...int) {
	for _, i := range machines {
		s.cluster.Nodes[i].Start()
	}
	for _, i := range machines {
		openPorts(s.t, s.fronts[i])
	}
}

func (s *redfenceServers) isolate(machine int) {
	n := s.cluster.Nodes[machine]
	s.peers.Isolate(n, s.cluster.Others(n))
}

func (s *redfenceServers) silence(machine int) {
	s.cluster.Nodes[machine].Stop()
	if err := s.fronts[machine].Silence(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *redfenceServers) set(machine int, name string, lease time.Duration) bool {
	return s.cluster.Nodes[machine].Redis().Set(s.t.Context(), name, "control", lease).Err() == nil
}

func (s *redfenceServers) holder(machine int, name string) string {
	c := s.cluster.Nodes[machine].Redis()
	owner := ownerOf(s.t, c, name)
	if owner == "" {
		return ""
	}
	token, err := c.Do(s.t.Context(), "LOCK.TOKEN", name, owner).Int64()
	if err == redis.Nil {
		return ""
	} else if err != nil {
		s.t.Errorf("LOCK.TOKEN %s: %v", name, err)
	}
	return fmt.Sprint(owner, " ", token)
}
