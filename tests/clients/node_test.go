package clients_test

import (
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestNodeQueuesAfterIdleFailover requires that a wait joins the queue after the leader died beside an idle client, which
// was given no other address. A Cluster client of ioredis 5 knows no master from then on.
func TestNodeQueuesAfterIdleFailover(t *testing.T) {
	t.Setenv("IOREDIS", "ioredis-5")
	s := newScene(t)
	leader := s.Leader()
	s.untilListed(leader)
	workers := []*worker{startWorker(t, "Node", cluster, leader.Client), startWorker(t, "Node", sentinel, leader.Client)}
	for _, h := range s.holders(workers, longLease) {
		h.release()
	}
	leader.Kill()
	for _, w := range workers {
		process.Until(t, "the rival has "+w.name, func() bool { return s.takes(w.name) })
		h := w.mutex(longLease)
		s.untilWaiting(w.name, 1)
		s.do("LOCK.RELEASE", w.name, rival)
		h.granted(0).release()
	}
}
