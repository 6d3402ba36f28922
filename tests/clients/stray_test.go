package clients_test

import (
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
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
