package clients_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// TestStrayNode requires that no client uses its first address, which is a cluster by itself: neither at its start, nor at a failover,
// nor when only that node is left. Each subtest has the modes of one client.
func TestStrayNode(t *testing.T) {
	t.Parallel()
	for _, client := range clients {
		t.Run(client, func(t *testing.T) {
			s, stray := newScene(t), process.Start(t, 1).Nodes[0]
			leader := s.Leader()
			s.untilListed(leader)
			s.do("LOCK.ACQUIRE", "door", "alice", longLease.Milliseconds())
			addrs := append([]string{stray.Client}, s.addrsFrom(leader)...)
			workers := each(failoverModes(client), func(mode string) *worker { return startWorker(t, client, mode, addrs...) })
			for _, w := range workers {
				w.hold("read", "door", longLease, 0).expect("held")
			}

			leader.Kill()
			for _, h := range s.holders(workers, longLease) {
				if token := s.do("LOCK.TOKEN", h.lock); token != h.token {
					t.Fatalf("%s was granted token %d, and the cluster has %v", h.name, h.token, token)
				}
				h.release()
			}

			if client == goClient { // its worker has no deadline; see TestClientKeepsItsCluster
				return
			}
			for _, n := range s.Others(leader) {
				n.Kill()
			}
			for _, h := range each(workers, func(w *worker) *hold { return w.hold("read", "door", longLease, time.Second) }) {
				if e := h.next(); strings.HasPrefix(e.text, "granted") {
					t.Errorf("%s got the lock from the stray node", h.name)
				}
			}
		})
	}
}

// TestStrayNodeOfACluster requires that a client takes no cluster while only one address of three answers, although that node has a leader
// and other members. The other two are forwarded ports, which the client's cluster doesn't advertise.
func TestStrayNodeOfACluster(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	stray := process.Start(t, 2).Leader()
	s.do("LOCK.ACQUIRE", "door", "alice", (10 * time.Minute).Milliseconds())
	for _, client := range clients {
		for _, mode := range failoverModes(client) {
			w := startWorker(t, client, mode, stray.Client, openLate(t, s.Leader()), openLate(t, s.observer))
			w.hold("read", "door", longLease, 0).expect("held")
			w.stop()
		}
	}
}

// openLate returns a forwarded port of a node that closes its first connections.
func openLate(t *testing.T, n *process.Node) string {
	const refusals = 4
	var dials atomic.Int64
	return relay.Start(t, n.Client, func() (request, reply relay.Hook) {
		action := relay.Forward
		if dials.Add(1) <= refusals {
			action = relay.Disconnect
		}
		return func([]byte) relay.Action { return action }, nil
	}).Addr()
}

// TestMemberThatIsDown requires that a client starts with two addresses of which one is down, since that one is a member.
func TestMemberThatIsDown(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	leader := s.Leader()
	s.untilListed(leader)
	down := s.Others(leader)[0]
	down.Kill()
	for _, client := range clients {
		for _, mode := range failoverModes(client) {
			addr := down.Client
			if mode == sentinel || client == goClient { // a Cluster driver may replace the name with ::1
				addr = strings.Replace(addr, "127.0.0.1", "localhost", 1)
			}
			w := startWorker(t, client, mode, leader.Client, addr)
			w.mutex(longLease).granted(0).release()
			w.stop()
		}
	}
}
