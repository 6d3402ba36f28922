package clients_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

const (
	teamRules        = "+@lock ~team:*" // the user of docs/clients.md
	listedRules      = "+@connection +exists +lock.acquire +lock.acquireall +lock.extend +lock.release +lock.cancel +lock.info ~team:*"
	reservation      = 2 * time.Second
	userWaitsMax     = 20_000 // on each node
	goConnectionsMax = 8 + 1  // the pipelines, which open on demand, and the connection for waits
)

// A waitScene is one scenario for one client. The scenarios of a client share the cluster and both workers.
type waitScene struct {
	scene
	client string
	name   string  // the scenario's lock, and the prefix of its other locks
	app    *worker // the client under test
	other  *worker // a Go client

	distance time.Duration // added to each round trip of app, in a benchmark
}

var waitScenarios = []struct {
	name string
	run  func(*waitScene)
}{
	{"standby", standby},
	{"readers", readersTogether},
	{"semaphore", allPermits},
	{"own names", ownNames},
	{"later clients", laterClients},
	{"own handover", ownHandover},
	{"lost handover", lostHandover},
	{"handover to an old place", oldPlace},
	{"paused", pausedWaiters},
	{"paused before the turn", pausedBeforeTheTurn},
	{"limit", beyondLimit},
	{"rejoin", rejoin},
	{"leader killed with one name", func(s *waitScene) { manyWaiters(s, sentinel, s.same(sized(300, 10_000))) }},
	{"leader killed with many names", func(s *waitScene) {
		manyWaiters(s, failoverModes(s.client)[0], s.distinct(sized(300, 10_000)))
	}},
}

// TestWaits requires that every waiter has its place in the cluster's queue, and needs no connection of its own. In each mode of the
// drivers, the user has only teamRules or listedRules. The test runs alone, since it would delay the short leases of TestScenarios.
func TestWaits(t *testing.T) {
	var running sync.WaitGroup // unlike t.Parallel, it lets all five clients run at once
	defer running.Wait()
	for _, client := range clients {
		running.Go(func() { t.Run(client, func(t *testing.T) { runWaitScenarios(t, client) }) })
		if *full {
			running.Wait()
		}
	}
}

func runWaitScenarios(t *testing.T, client string) {
	s := &waitScene{scene: *newScene(t), client: client}
	s.app, s.other = s.startAs(listedRules, single, s.observer), startWorker(t, goClient, single, s.observer.Client)
	for i, scenario := range waitScenarios {
		t.Run(scenario.name, func(t *testing.T) {
			s.t, s.app.t, s.other.t, s.name = t, t, t, fmt.Sprint("team:", i)
			scenario.run(s)
		})
	}
}

func sized(short, long int) int {
	if *full {
		return long
	}
	return short
}

func arguments(command string, words []string) []any {
	return append([]any{command}, each(words, func(word string) any { return word })...)
}

// startAs starts a worker with a user of its own.
func (s *waitScene) startAs(rules, mode string, nodes ...*process.Node) *worker {
	user := "app" + strings.TrimPrefix(s.name, "team:")
	s.do(arguments("ACL", strings.Fields("SETUSER "+user+" on >secret "+rules))...)
	addrs := each(nodes, func(n *process.Node) string { return n.Client })
	return startProgram(s.t, program(s.t, s.client, workerArgument), s.client, mode, user, addrs...)
}

// same and distinct return the lock names for n waiters.
func (s *waitScene) same(n int) []string { return slices.Repeat([]string{s.name}, n) }

func (s *waitScene) distinct(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint(s.name, ":", i))
	}
	return names
}

// forNames is like do, with one pipelined command for each distinct name. No reply may be null.
func (s *scene) forNames(command string, names []string, args ...any) (replies []redis.Cmder) {
	s.t.Helper()
	process.Until(s.t, "the observer replies to "+command, func() bool {
		pipeline := s.observer.Redis().Pipeline()
		for _, name := range slices.Compact(slices.Clone(names)) {
			pipeline.Do(s.t.Context(), append([]any{command, name}, args...)...)
		}
		var err error
		replies, err = pipeline.Exec(s.t.Context())
		return err == nil
	})
	return replies
}

// block and unblock have the rival acquire and release locks.
func (s *scene) block(names ...string) {
	s.forNames("LOCK.ACQUIRE", names, rival, longLease.Milliseconds())
}

func (s *scene) unblock(names ...string) { s.forNames("LOCK.RELEASE", names, rival) }

// untilAll returns when count reaches n. Its timeout is for each increase, since thousands of waiters take minutes on a busy machine.
func (s *scene) untilAll(n int, state string, count func() int) {
	s.t.Helper()
	for now := count(); now != n; {
		before := now
		process.Until(s.t, fmt.Sprint(n, " waiters are ", state, ", not ", before), func() bool {
			now = count()
			return now > before || now == n
		})
	}
}

// untilQueued returns when the queues have a waiter for each element of names, all at the same time.
func (s *scene) untilQueued(names []string) {
	s.t.Helper()
	s.untilAll(len(names), "queued", func() (queued int) {
		for _, info := range s.forNames("LOCK.INFO", names) {
			queued += int(info.(*redis.Cmd).Val().(map[any]any)["waiting"].(int64))
		}
		return queued
	})
}

// behindRival blocks the names, and starts a waiter for each element that releases its lock at once.
func (s *scene) behindRival(w *worker, names []string) []*hold {
	s.block(names...)
	return each(names, func(name string) *hold { return w.hold("mutex", name, longLease, untilServed).tell("leave") })
}

// served requires that the waiters of behindRival get their locks, in any order and without an error.
func (s *scene) served(holds []*hold) {
	s.t.Helper()
	left := slices.Clone(holds)
	s.untilAll(len(holds), "served", func() int {
		left = slices.DeleteFunc(left, func(h *hold) bool { return len(h.events) > 0 })
		return len(holds) - len(left)
	})
	for _, h := range holds {
		h.granted(0).expect("ok")
	}
}

func (w *worker) times(n int) []*worker { return slices.Repeat([]*worker{w}, n) }

// oneByOne requires that the mutex goes to a waiter of each worker, in their order.
func (s *waitScene) oneByOne(workers ...*worker) {
	s.block(s.name)
	holds := s.enqueue("mutex", s.name, workers...)
	s.unblock(s.name)
	s.inOrder(slices.Collect(slices.Chunk(holds, 1))...)
}

// standby: a process that waits for 64 shards also has its turn at a contended lock.
func standby(s *waitScene) {
	shards := s.distinct(64)
	holds := s.behindRival(s.app, shards)
	for range sized(2, 10) {
		s.untilQueued(shards)
		s.oneByOne(s.other, s.app, s.other)
	}
	s.unblock(shards...)
	s.served(holds)
}

// readersTogether: the readers of one process between two writers hold the lock at the same time.
func readersTogether(s *waitScene) {
	s.block(s.name)
	earlier := s.enqueue("mutex", s.name, s.other)
	readers := s.enqueue("read", s.name, s.app.times(40)...)
	later := s.enqueue("mutex", s.name, s.other)
	s.unblock(s.name)
	s.inOrder(earlier, readers, later)
}

// allPermits: the first 50 of 60 waiters get all permits of a semaphore.
func allPermits(s *waitScene) {
	s.block(s.name)
	holds := s.enqueue("50", s.name, s.app.times(60)...)
	s.unblock(s.name)
	s.inOrder(holds[:50], holds[50:])
}

// ownNames: none of 200 waiters for different names polls, and a release serves only its own waiter.
func ownNames(s *waitScene) {
	names := s.distinct(200)
	holds := s.behindRival(s.app, names)
	for n := len(names); n > 0; n -= 40 {
		s.untilQueued(names[:n])
		s.unblock(names[n-40 : n]...)
		s.served(holds[n-40 : n])
	}
}

// laterClients: eight later waiters of another client overtake none of 20.
func laterClients(s *waitScene) { s.oneByOne(append(s.app.times(20), s.other.times(8)...)...) }

// pausedWaiters: the waiters of a paused process delay the next by about one reservation in all, and are served when it resumes.
func pausedWaiters(s *waitScene) {
	names := s.same(sized(100, 1000))
	holds := s.behindRival(s.app, names)
	s.untilQueued(names)
	later := s.enqueue("mutex", s.name, s.other)[0]
	s.app.signal(syscall.SIGSTOP)
	defer s.app.signal(syscall.SIGCONT)
	// The signal is asynchronous, and a waiter that got the lock before it would keep it.
	_, err := syscall.Wait4(s.app.cmd.Process.Pid, nil, syscall.WUNTRACED, nil)
	check(s.t, err)
	s.unblock(s.name)
	released := time.Now()
	process.UntilWithin(s.t, 6*reservation, "the later waiter is served", func() bool { return len(later.events) > 0 })
	s.t.Logf("%d paused waiters delayed the next by %v", len(holds), time.Since(released).Round(time.Millisecond))
	s.app.signal(syscall.SIGCONT)
	s.untilQueued(names)
	later.granted(0).release()
	s.served(holds)
}

// pausedBeforeTheTurn: a waiter keeps its place through a pause that delays no one, and is longer than its client's timeouts.
func pausedBeforeTheTurn(s *waitScene) {
	if !*slow {
		s.t.Skip("make clients-full runs it")
	}
	s.block(s.name)
	holds := s.enqueue("mutex", s.name, s.app, s.other)
	s.app.signal(syscall.SIGSTOP)
	s.other.hold("mutex", s.name, longLease, 8*time.Second).expect("held")
	s.app.signal(syscall.SIGCONT)
	s.app.hold("mutex", s.name, longLease, time.Second).expect("held")
	s.unblock(s.name)
	for _, h := range holds {
		h.granted(0).release()
	}
}

// polls requires that waiters which can't join a queue still time out with "held", and get a lock that is released.
func (s *waitScene) polls(w *worker) {
	names := s.distinct(20)
	holds := s.behindRival(w, names)
	w.hold("mutex", names[0], longLease, time.Second).expect("held")
	s.unblock(names...)
	s.served(holds)
}

// beyondLimit: no waiter fails while another connection has all waits of the user, and they join the queue afterwards.
func beyondLimit(s *waitScene) {
	raw := redis.NewClient(&redis.Options{Addr: s.observer.Client, Username: s.app.user, Password: "secret", ReadTimeout: process.Wait})
	defer raw.Close()
	filler, pipeline := s.name+":filler", raw.Pipeline()
	s.block(filler)
	for id := range userWaitsMax + 1 {
		pipeline.Do(s.t.Context(), "LOCK.ACQUIRE", filler, id, 1000, "WAIT", longLease.Milliseconds(), "ASYNC", id)
	}
	if _, err := pipeline.Exec(s.t.Context()); !redis.HasErrorPrefix(err, "WAITFULL") {
		s.t.Fatalf("%d waits got %v, want WAITFULL", userWaitsMax+1, err)
	}
	s.untilWaiting(filler, userWaitsMax)
	names := s.same(40)
	holds := s.behindRival(s.app, names)
	s.polls(s.app)
	if queued := s.info(s.name)["waiting"]; queued != int64(0) {
		s.t.Errorf("%v waiters have passed the limit", queued)
	}
	raw.Close()
	s.untilQueued(names)
	s.unblock(s.name)
	s.served(holds)
	s.untilWaiting(filler, 0)
}

// manyWaiters: all waiters use no more connections than the first 100. Their node, the leader, is killed while they are being served.
func manyWaiters(s *waitScene, mode string, names []string) {
	leader := s.Leader()
	s.observer = s.Others(leader)[0]
	w := s.startAs(teamRules, mode, append([]*process.Node{leader}, s.Others(leader)...)...)
	connections := func() int {
		list, err := leader.Redis().ClientList(s.t.Context()).Result()
		check(s.t, err)
		return strings.Count(list, " user="+w.user+" ")
	}
	holds := s.behindRival(w, names[:100])
	s.untilQueued(names[:100])
	few := connections()
	holds = append(holds, s.behindRival(w, names[100:])...)
	s.untilQueued(names)
	s.t.Logf("connections: %d for 100 waiters, %d for %d", few, connections(), len(names))
	if s.client == goClient {
		few = goConnectionsMax
	}
	// A driver may have a brief connection for discovery.
	process.Until(s.t, fmt.Sprint("there are at most ", few, " connections"), func() bool { return connections() <= few })
	s.unblock(names[:len(names)/2]...)
	process.Until(s.t, "a waiter is served", func() bool { return slices.ContainsFunc(holds, func(h *hold) bool { return len(h.events) > 0 }) })
	leader.Kill()
	defer leader.Ready()
	defer leader.Start()
	s.unblock(names[len(names)/2:]...)
	s.served(holds)
	process.Until(s.t, "all names are free", func() bool { return s.do(arguments("EXISTS", names)...) == int64(0) })
}
