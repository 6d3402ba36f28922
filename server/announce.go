package server

import (
	"strconv"
	"strings"

	"github.com/redfence/redfence/server/pubsub"
	"github.com/redfence/redfence/server/topology"
)

// refreshChannel makes Lettuce's MasterReplica connection ask for the master again, which it does only after an event. It is the one event
// that Lettuce accepts without the name of its master, which a node that has just started may not know. Other drivers ignore it.
const refreshChannel = "failover-end"

// replicaChannel is where a Sentinel says after a failover that the former master is a replica. node-redis listens there, and not to
// +switch-master.
const replicaChannel = "+slave"

// LeaderChanged tells Sentinel clients if another node is the master now, or the first since the start. It is to be called when a leader
// has begun to serve the node.
func (s *Server) LeaderChanged() {
	s.announcing.Lock()
	defer s.announcing.Unlock()
	if from, to, changed := s.directory.LeaderChanged(); changed {
		s.announce(from, to)
	}
	for _, c := range s.subscribers() {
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
	for _, c := range s.subscribers() {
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
				s.broker.AnnounceTo(channel, strings.Join(words, " "), func(sub *pubsub.Subscriber) bool { return audience[sub] })
			}
			publish(topology.SwitchChannel, name, hostPort(before), hostPort(after))
			publish(replicaChannel, "slave", before.String(), hostPort(before), "@", name, hostPort(after))
		}
	}
}

// hostPort returns an address as the messages of a Sentinel have it.
func hostPort(e topology.Endpoint) string { return e.Host + " " + strconv.Itoa(e.Port) }

// askToRefresh sends the event of refreshChannel to a client of a Sentinel port that listens to all channels. It is also called when such a
// client subscribes, since it may have missed an announcement: a driver pauses up to 30 s between two attempts to reconnect, and an election
// takes less than a second. +switch-master can't be repeated for that: ioredis reconnects and subscribes again after each.
func (c *connection) askToRefresh() {
	if c.sentinel {
		c.subs.AnnounceIfAll(refreshChannel, "")
	}
}
