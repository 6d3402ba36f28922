package server

import (
	"strconv"
	"strings"

	"github.com/redfence/redfence/server/internal/pubsub"
	"github.com/redfence/redfence/server/internal/topology"
)

// LeaderChanged tells Sentinel clients if another node is the master now, or the first since the start. It is to be called when a leader
// has begun to serve the node.
func (s *Server) LeaderChanged() {
	s.announcing.Lock()
	defer s.announcing.Unlock()
	if from, to, changed := s.directory.LeaderChanged(); changed {
		s.announce(from, to)
	}
	for _, c := range s.conns.matching(isSubscriber) {
		c.askToRefresh()
	}
}

// announce publishes a new master by each name of the master. from is "" for the first master.
func (s *Server) announce(from, to string) {
	// A client gets the addresses that SENTINEL reports on its connection.
	type port struct {
		local string
		tls   bool
	}
	audiences := map[port]map[*pubsub.Subscriber]bool{}
	for _, c := range s.conns.matching(isSubscriber) {
		at := port{c.localAddr, c.tls}
		if audiences[at] == nil {
			audiences[at] = map[*pubsub.Subscriber]bool{}
		}
		audiences[at][c.subs] = true
	}
	for at, audience := range audiences {
		v := s.viewAt(at.local)
		before, known := v.Address(from, at.tls)
		after, ok := v.Address(to, at.tls)
		if !ok {
			continue
		}
		if !known {
			before = after
		}
		for _, name := range s.masters.names() {
			publish := func(channel string, words ...string) {
				s.notifier.Broker.AnnounceTo(channel, strings.Join(words, " "), func(sub *pubsub.Subscriber) bool { return audience[sub] })
			}
			publish(topology.SwitchChannel, name, hostPort(before), hostPort(after))
			publish(replicaChannel, "slave", before.String(), hostPort(before), "@", name, hostPort(after))
		}
	}
}

// hostPort returns an address as the messages of a Sentinel have it.
func hostPort(e topology.Endpoint) string { return e.Host + " " + strconv.Itoa(e.Port) }
