package clients_test

import (
	"bufio"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestHangs requires that each client with default settings keeps a lease of 5 s through hangs of the leader. In odd rounds the workers are
// new, so that they are connected to it. The test runs alone, since other workers would use up the lease.
func TestHangs(t *testing.T) {
	const ttl = 5 * time.Second
	s := newScene(t)
	var workers []*worker
	for round := range sized(1, 40) {
		leader := s.Leader()
		s.observer = s.Others(leader)[0]
		s.untilListed(leader)
		if round%2 == 0 {
			for _, w := range workers {
				w.signal(syscall.SIGKILL)
			}
			addrs := s.addrsFrom(leader)
			workers = append(s.withFailover(addrs), startWorker(t, goClient, cluster, addrs...))
		}
		holders, onLeader := s.holders(workers, ttl), 0
		for _, h := range holders {
			if s.info(h.lock)["node"] == leader.ID {
				onLeader++
			}
		}
		// The later rounds hang the leader at other times between two renewals.
		at := time.Now().Add(ttl / 3 * time.Duration(round%5) / 5)
		process.Until(t, "the hang is due", func() bool { return time.Now().After(at) })
		leader.Stop()
		process.Until(t, "the first lease is over", func() bool { return time.Since(at) > ttl })
		for _, h := range holders {
			h.release()
		}
		t.Logf("hang %d: all %d holders kept their locks, %d of them on the leader", round+1, len(holders), onLeader)
		leader.Continue()
		s.Ready()
	}
}

// TestNextLockAfterAHang requires that each client with default settings leaves a hung leader by itself, and logs how long that took.
func TestNextLockAfterAHang(t *testing.T) {
	s := newScene(t)
	for range sized(1, 5) {
		leader := s.Leader()
		s.observer = s.Others(leader)[0]
		s.untilListed(leader)
		workers := s.withFailover(s.addrsFrom(leader))
		leader.Stop()
		hung := time.Now()
		for _, h := range each(workers, func(w *worker) *hold { return w.mutex(30 * time.Second) }) {
			e := h.next()
			if !strings.HasPrefix(e.text, "granted") {
				t.Fatalf("%s reports %q, want a grant", h.name, e.text)
			}
			t.Logf("%s locked again after %.1f s", h.name, e.at.Sub(hung).Seconds())
			h.release()
			h.stop()
		}
		leader.Continue()
		s.Ready()
	}
}

// addrsFrom returns the client addresses of all nodes, beginning with that of first.
func (s *scene) addrsFrom(first *process.Node) []string {
	return each(append([]*process.Node{first}, s.Others(first)...), func(n *process.Node) string { return n.Client })
}

// untilListed returns when a node names all nodes to Cluster clients.
func (s *scene) untilListed(n *process.Node) {
	process.Until(s.t, n.ID+" lists all nodes", func() bool {
		//lint:ignore SA1019 the drivers send CLUSTER SLOTS
		slots := n.Redis().ClusterSlots(s.t.Context()).Val()
		return len(slots) == 1 && len(slots[0].Nodes) == len(s.Nodes)
	})
}

// acquireDelayed: an acquire leaves a dead connection. Its first copy arrives after the release and the exit, and takes no lock.
func acquireDelayed(s *scene) {
	workers, proxies := s.behindProxies()
	for i, w := range workers {
		w.hold("read", "other", longLease, forever).granted(0) // keeps the connection open
		proxies[i].freeze()
	}
	for i, h := range each(workers, func(w *worker) *hold { return w.hold("mutex", w.name, longLease, 0) }) {
		h.granted(0).release()
		h.signal(syscall.SIGKILL)
		conn, err := net.Dial("tcp", s.observer.Client)
		check(s.t, err)
		defer conn.Close()
		_, err = conn.Write(*proxies[i].frozenAcquire.Load())
		check(s.t, err)
		if reply, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(reply, "FINAL") || s.info(h.lock) != nil {
			s.t.Errorf("the delayed acquire of %s got %q, %v", h.name, reply, err)
		}
	}
}

// deadAtTheQuota: a dead connection makes room for its replacement in time.
func deadAtTheQuota(s *scene) {
	var workers []*worker
	var proxies []*proxy
	for client, quota := range map[string]string{"Python": "1", "asyncio": "1", "Node": "2", javaClient: "1"} { // ioredis connects, too
		s.setUser(client, "on >secret ~* +@lock maxclients="+quota)
		p := startProxy(s.t, s.observer.Client)
		workers, proxies = append(workers, startProgram(s.t, program(s.t, client, workerArgument), client, single, client, p.Addr())), append(proxies, p)
	}
	holders := s.holders(workers, 12*time.Second) // too short for the timeout of a reply
	for _, p := range proxies {
		p.freeze()
	}
	s.untilRenewed(holders)
	for _, h := range holders {
		h.release()
	}
}

// slowReplies: replies that take longer than the failover delay cost no waiter its place, since a new connection is no faster.
func slowReplies(s *scene) {
	workers, proxies := s.behindProxies()
	holders, first := s.holders(workers, failoverLease), s.waiters(workers, longLease, 0)
	s.waiters(s.onObserver(), longLease, 1)
	for _, p := range proxies {
		p.latency.Store(int64(1200 * time.Millisecond))
	}
	s.untilRenewed(holders)
	s.untilRenewed(holders)
	for _, p := range proxies {
		p.latency.Store(0)
	}
	s.handOver(holders, first)
}

// slowDial: each new connection takes 5 s, as after a slow name lookup. Package client tests the lookups of the Go client.
func slowDial(s *scene) {
	p := startProxy(s.t, s.observer.Client)
	p.Delay(5 * time.Second)
	holds := each(clients[1:], func(client string) *hold { return startWorker(s.t, client, single, p.Addr()).mutex(longLease) })
	for _, h := range holds {
		h.granted(0).release()
	}
}

// scheduledTask: a ShedLock task starts despite a dead idle connection, and keeps its lock after an outage that has ended its grant.
func scheduledTask(s *scene) {
	p := startProxy(s.t, s.observer.Client)
	w := startWorker(s.t, javaClient, single, p.Addr())
	p.freeze()
	task := w.start("task", "mutex", w.name, failoverLease, failoverLease).granted(0) // skipped after half of that
	for _, n := range s.Others(s.observer) {
		n.Kill()
	}
	task.expect("signal")
	s.Others(s.observer)[0].Start()
	s.untilRenewed([]*hold{task})
	task.tell("check").expect("false")
	task.tell("leave").expect("ok")
	s.untilFree(task.lock)
}
