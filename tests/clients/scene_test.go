package clients_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

// A scene is the cluster of one scenario. Its workers go through each step together, each on its own lock.
type scene struct {
	t *testing.T
	*process.Cluster
	network *process.Network
	// observer is a follower that the test's own commands go to.
	observer *process.Node
}

func newScene(t *testing.T) *scene {
	s := &scene{t: t}
	s.Cluster, s.network = process.StartApart(t, 3)
	s.observer = s.Others(s.Leader())[0]
	return s
}

// onObserver starts one worker for each client, which knows only the observer.
func (s *scene) onObserver() []*worker {
	return each(clients, func(client string) *worker { return startWorker(s.t, client, single, s.observer.Client) })
}

// behindProxies is like onObserver, with a proxy for each worker.
func (s *scene) behindProxies() (workers []*worker, proxies []*proxy) {
	for _, client := range clients {
		p := startProxy(s.t, s.observer.Client)
		workers, proxies = append(workers, startWorker(s.t, client, single, p.Addr())), append(proxies, p)
	}
	return workers, proxies
}

// onLeader starts workers that know all nodes and begin at the leader, in each mode with failover, and with the leader at each position.
func (s *scene) onLeader() (workers []*worker) {
	leader := s.Leader()
	for position := range s.Nodes {
		addrs := each(slices.Insert(s.Others(leader), position, leader), func(n *process.Node) string { return n.Client })
		if position == 0 {
			workers = append(workers, s.startOn(leader, goClient, cluster, addrs))
		}
		for _, client := range clients[1:] {
			for _, mode := range failoverModes(client) {
				w := s.startOn(leader, client, mode, addrs)
				w.name += fmt.Sprint("/", position)
				workers = append(workers, w)
			}
		}
	}
	return workers
}

// startOn starts a worker that uses the leader. A client takes another node if its first dial outlasts its failover delay, as that of a
// JVM may on a busy machine. Such a worker is replaced.
func (s *scene) startOn(leader *process.Node, client, mode string, addrs []string) *worker {
	const startsMax = 5
	for range startsMax {
		w := startWorker(s.t, client, mode, addrs...)
		h := w.mutex(longLease).granted(0)
		node := s.info(h.lock)["node"]
		h.release()
		if node == leader.ID {
			return w
		}
		s.t.Logf("%s began at node %v, and is replaced", w.name, node)
		w.stop()
	}
	s.t.Fatalf("%s/%s did not begin at the leader in %d starts", client, mode, startsMax)
	return nil
}

// withFailover starts the workers of the packages in Sentinel and in Cluster mode, one at a time: a crowd of them could cause an election.
func (s *scene) withFailover(addrs []string) (workers []*worker) {
	for _, client := range clients[1:] {
		for _, mode := range failoverModes(client) {
			w := startWorker(s.t, client, mode, addrs...)
			w.mutex(longLease).granted(0).release()
			workers = append(workers, w)
		}
	}
	return workers
}

func each[In, Out any](list []In, f func(In) Out) (out []Out) {
	for _, v := range list {
		out = append(out, f(v))
	}
	return out
}

// holders returns when each worker holds its own lock.
func (s *scene) holders(workers []*worker, ttl time.Duration) []*hold {
	holds := each(workers, func(w *worker) *hold { return w.mutex(ttl) })
	return each(holds, func(h *hold) *hold { return h.granted(0) })
}

// waiters returns when each worker has joined the queue of its own lock, which had queued waiters before.
func (s *scene) waiters(workers []*worker, ttl time.Duration, queued int64) []*hold {
	holds := each(workers, func(w *worker) *hold { return w.mutex(ttl) })
	for _, h := range holds {
		s.untilWaiting(h.lock, queued+1)
	}
	return holds
}

// enqueue adds a waiter of each worker to the queue of name, in their order.
func (s *scene) enqueue(kind, name string, workers ...*worker) []*hold {
	s.t.Helper()
	queued, _ := s.info(name)["waiting"].(int64)
	return each(workers, func(w *worker) *hold {
		h := w.hold(kind, name, longLease, forever)
		queued++
		s.untilWaiting(name, queued)
		return h
	})
}

// inOrder requires that the holds of each group have the lock at the same time, while all later groups wait. Their tokens must be distinct,
// and greater than those of earlier groups.
func (s *scene) inOrder(groups ...[]*hold) {
	s.t.Helper()
	var last int64
	for i, group := range groups {
		tokens := map[int64]bool{}
		for _, h := range group {
			tokens[h.granted(last).token] = true
		}
		if len(tokens) != len(group) {
			s.t.Errorf("%d holds of %s have %d tokens", len(group), group[0].lock, len(tokens))
		}
		s.untilWaiting(group[0].lock, int64(len(slices.Concat(groups[i+1:]...))))
		for _, h := range group {
			last = max(last, h.token)
			h.release()
		}
	}
}

// do sends a command to the observer until it gets a reply. Null is nil.
func (s *scene) do(args ...any) (reply any) {
	s.t.Helper()
	process.Until(s.t, "the observer replies", func() bool {
		var err error
		reply, err = s.observer.Redis().Do(s.t.Context(), args...).Result()
		return err == nil || errors.Is(err, redis.Nil)
	})
	return reply
}

// info returns the fields of LOCK.INFO.
func (s *scene) info(name string) map[any]any {
	s.t.Helper()
	reply := s.do("LOCK.INFO", name)
	fields, _ := reply.(map[any]any)
	if list, ok := reply.([]any); ok {
		fields = map[any]any{}
		for i := 0; i < len(list); i += 2 {
			fields[list[i]] = list[i+1]
		}
	}
	return fields
}

func (s *scene) untilWaiting(name string, n int64) {
	s.t.Helper()
	process.Until(s.t, fmt.Sprint(name, " has ", n, " waiters"), func() bool { return s.info(name)["waiting"] == n })
}

// untilFree requires that the name has neither a holder nor a waiter. The leases of its callers outlast the wait.
func (s *scene) untilFree(name string) {
	s.t.Helper()
	process.Until(s.t, name+" is free", func() bool { return s.info(name) == nil })
}

// untilRenewed returns when the lease of each hold has been renewed, under the hold's token.
func (s *scene) untilRenewed(holds []*hold) {
	s.t.Helper()
	least, renewed := map[*hold]int64{}, map[*hold]bool{}
	process.Until(s.t, "the leases are renewed", func() bool {
		for _, h := range holds {
			if token := s.do("LOCK.TOKEN", h.lock); token != h.token {
				s.t.Fatalf("%s was granted token %d, and its lock has %v", h.name, h.token, token)
			}
			left, _ := s.do("PTTL", h.lock).(int64)
			if before, seen := least[h]; !seen || left < before {
				least[h] = left
			} else if left > before+100 {
				renewed[h] = true
			}
		}
		return len(renewed) == len(holds)
	})
}

// handOver releases each lock, and requires that its waiter gets it.
func (s *scene) handOver(holders, waiters []*hold) {
	s.t.Helper()
	for i, h := range holders {
		waiters[i].quiet()
		h.release()
	}
	for i, h := range holders {
		waiters[i].granted(h.token).release()
	}
}
