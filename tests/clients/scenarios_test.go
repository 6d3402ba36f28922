package clients_test

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

const (
	shortLease    = 3 * time.Second
	failoverLease = 15 * time.Second // outlasts the failover of each driver on a busy machine
	longLease     = 10 * time.Minute // outlasts the test
)

var scenarios = []struct {
	name string
	run  func(*scene)
	slow bool
}{
	{name: "own node killed", run: func(s *scene) { ownNodeFails(s, failoverLease, (*process.Node).Kill) }},
	{name: "leader killed", run: leaderKilled},
	{name: "reply lost", run: replyLost},
	{name: "paused past the lease", run: paused},
	{name: "lock broken", run: broken},
	{name: "majority lost", run: majorityLost},
	{name: "holder cut off", run: holderCutOff},
	{name: "wait cancelled", run: waitCancelled},
	{name: "one object used concurrently", run: oneObject},
	{name: "own node hangs", run: func(s *scene) { ownNodeFails(s, failoverLease, (*process.Node).Stop) }},
	{name: "ShedLock task", run: scheduledTask},
	{name: "acquire delayed past the release", run: acquireDelayed},
	{name: "database and user change", run: clientChanges},
	{name: "new connections refused", run: connectionsRefused},
	{name: "one password", run: onePassword},
	{name: "node of redfence proxy killed", run: func(s *scene) { proxyNodeFails(s, (*process.Node).Kill) }},
	{name: "node of redfence proxy hangs", run: func(s *scene) { proxyNodeFails(s, (*process.Node).Stop) }},
	{name: "dead connection at the quota", slow: true, run: deadAtTheQuota},
	{name: "slow dial", slow: true, run: slowDial},
	{name: "slow replies", slow: true, run: slowReplies},
	{name: "own node loses its quorum", slow: true, run: func(s *scene) {
		ownNodeFails(s, failoverLease, func(n *process.Node) { s.network.Isolate(n, s.Others(n)) })
	}},
}

func TestScenarios(t *testing.T) {
	t.Parallel()
	for _, scenario := range scenarios {
		if scenario.slow && !*slow {
			continue // make clients-full
		}
		t.Run(scenario.name, func(t *testing.T) {
			t.Parallel()
			scenario.run(newScene(t))
		})
	}
}

// ownNodeFails: holders keep their locks and tokens through another node, and waiters join the queue there.
func ownNodeFails(s *scene, ttl time.Duration, fail func(*process.Node)) {
	workers, own := s.onLeader(), s.Leader()
	holders := s.holders(workers, ttl)
	waiters := s.waiters(workers, ttl, 0)
	for _, h := range holders {
		if node := s.info(h.lock)["node"]; node != own.ID {
			s.t.Fatalf("%s uses node %v, want %s", h.name, node, own.ID)
		}
	}
	fail(own)
	s.untilRenewed(holders)
	s.handOver(holders, waiters)
}

// proxyNodeFails: clients that know only a redfence proxy keep their locks and tokens, and their waiters are served.
func proxyNodeFails(s *scene, fail func(*process.Node)) {
	p := s.StartProxy(s.Leader())
	workers := each(clients, func(client string) *worker { return startWorker(s.t, client, single, p.Client) })
	holders := s.holders(workers, failoverLease)
	waiters := s.waiters(workers, failoverLease, 0)
	own := s.NodeOf(p)
	s.observer = s.Others(own)[0]
	fail(own)
	s.untilRenewed(holders)
	s.handOver(holders, waiters)
}

// leaderKilled: the clients of a follower keep their locks, and their places in the queue.
func leaderKilled(s *scene) {
	workers := s.onObserver()
	holders := s.holders(workers, failoverLease)
	first, second := s.waiters(workers, failoverLease, 0), s.waiters(s.onObserver(), failoverLease, 1)
	s.Leader().Kill()
	s.untilRenewed(holders)
	s.handOver(holders, first)
	for i, h := range second {
		h.granted(first[i].token).release()
	}
}

// replyLost: each command runs, and its connection closes before the reply.
func replyLost(s *scene) {
	workers, proxies := s.behindProxies()
	for _, p := range proxies {
		p.loseReplies("LOCK.ACQUIRE", "LOCK.EXTEND")
	}
	holders := s.holders(workers, 2*shortLease)
	s.untilRenewed(holders)
	for _, p := range proxies {
		process.Until(s.t, "the replies are lost", func() bool { return len(p.pending()) == 0 })
		p.loseReplies("WAIT", "LOCK.RELEASE")
	}
	s.handOver(holders, s.waiters(workers, longLease, 0))
	for i, p := range proxies {
		s.untilFree(workers[i].name)
		if len(p.pending()) > 0 {
			s.t.Errorf("%s sent no %v", workers[i].name, p.pending())
		}
	}
}

// paused: a holder that resumes after its lease knows of the loss at its first check, and leaves its successor alone.
func paused(s *scene) {
	holders := s.holders(s.onObserver(), shortLease)
	for _, h := range holders {
		h.signal(syscall.SIGSTOP)
	}
	for _, h := range holders {
		process.Until(s.t, "the successor gets the lock", func() bool { return s.takes(h.lock) })
		h.tell("check").signal(syscall.SIGCONT)
		if got := []string{h.next().text, h.next().text}; !slices.Contains(got, "false") || !slices.Contains(got, "signal") {
			s.t.Errorf("%s reports %q after the pause, want a check that fails and the signal", h.name, got)
		}
		h.tell("leave").expect("lost")
		if owner := s.do("GET", h.lock); owner != rival {
			s.t.Errorf("after %s has left, the lock belongs to %v", h.name, owner)
		}
	}
}

const rival = "rival"

// takes reports whether the rival gets a lock.
func (s *scene) takes(name string) bool {
	return s.do("LOCK.ACQUIRE", name, rival, longLease.Milliseconds()) != nil
}

// broken: the next renewal or the release reports the loss.
func broken(s *scene) {
	workers := s.onObserver()
	for _, h := range s.holders(workers, longLease) {
		s.do("LOCK.BREAK", h.lock)
		h.tell("leave").expect("lost")
	}
	// A delayed copy of the request gives the lock to the same owner again, with another token.
	const again = "local owner = redis.call('GET', KEYS[1]) redis.call('DEL', KEYS[1]) redis.call('LOCK.ACQUIRE', KEYS[1], owner, 600000)"
	for _, command := range [][]any{{"LOCK.BREAK"}, {"EVAL", again, 1}} {
		holders := s.holders(workers, shortLease)
		for _, h := range holders {
			s.do(append(command, h.lock)...)
		}
		for _, h := range holders {
			h.expect("signal")
			h.tell("check").expect("false")
			h.tell("leave").expect("lost")
			s.untilFree(h.lock)
		}
	}
}

// majorityLost: holders are told within their lease, no lock is granted, and waiters get theirs when the majority is back.
func majorityLost(s *scene) {
	workers := append(s.withFailover(each(s.Nodes, func(n *process.Node) string { return n.Client })), s.onObserver()...)
	holders := s.holders(workers, shortLease)
	waiters := s.waiters(workers, shortLease, 0)
	for _, n := range s.Others(s.observer) {
		n.Kill()
	}
	lost := time.Now()
	for _, h := range holders {
		if after := h.expect("signal").Sub(lost); after >= shortLease {
			s.t.Errorf("%s was told after %v, with a lease of %v", h.name, after, shortLease)
		}
		h.tell("leave")
	}
	for i, h := range holders {
		h.expect("lost")
		waiters[i].quiet()
	}
	s.Others(s.observer)[0].Start()
	for i, h := range waiters {
		h.granted(holders[i].token).release()
	}
}

// holderCutOff: a partitioned holder gets its loss signal before a waiter gets the lock.
func holderCutOff(s *scene) {
	workers, proxies := s.behindProxies()
	successor := startWorker(s.t, goClient, single, s.observer.Client)
	holders := s.holders(workers, 2*shortLease)
	waiters := each(holders, func(h *hold) *hold { return successor.hold("mutex", h.lock, longLease, forever) })
	for i, h := range holders {
		s.untilWaiting(h.lock, 1)
		proxies[i].silent.Store(true)
	}
	for i, h := range holders {
		told, granted := h.expect("signal"), waiters[i].next()
		s.t.Logf("%s was told %v before its successor had the lock", h.name, granted.at.Sub(told).Round(time.Millisecond))
		if !told.Before(granted.at) || s.do("LOCK.CHECK", h.lock, h.token) != int64(0) {
			s.t.Errorf("%s was told at %v, and its successor reported %q at %v", h.name, told, granted.text, granted.at)
		}
	}
}

// waitCancelled: neither a place in the queue nor a lock remains, also if the grant comes at the same moment.
func waitCancelled(s *scene) {
	for _, w := range s.onObserver() {
		s.takes(w.name)
		w.hold("mutex", w.name, longLease, 0).expect("held")
		w.hold("mutex", w.name, longLease, 50*time.Millisecond).expect("held")
		s.waiters([]*worker{w}, longLease, 0)[0].tell("cancel").expect("cancelled")
		s.untilWaiting(w.name, 0)
		for round := range 10 {
			// The Go client cleans up in the background, so its last request may hold the lock for a moment.
			process.Until(s.t, "the rival has "+w.name, func() bool { return s.takes(w.name) })
			h := w.mutex(longLease)
			if round%2 == 0 {
				s.untilWaiting(w.name, 1)
			}
			h.tell("cancel")
			s.do("LOCK.RELEASE", w.name, rival)
			if h.next().text != "cancelled" { // the grant came first
				h.tell("leave")
			}
			s.untilFree(w.name)
		}
	}
}

// oneObject: the holds of all clients, three on each lock object, get one name in the order of their arrival, as many at a time as its kind
// allows.
func oneObject(s *scene) {
	workers := s.onObserver()
	for kind, atOnce := range map[string]int{"mutex": 1, "2": 2, "read": 3 * len(workers)} {
		s.takes(kind)
		holds := s.enqueue(kind, kind, slices.Repeat(workers, 3)...)
		s.do("LOCK.RELEASE", kind, rival)
		s.inOrder(slices.Collect(slices.Chunk(holds, atOnce))...)
		s.untilFree(kind)
	}
}
