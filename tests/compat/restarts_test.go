package compat_test

import (
	"flag"
	"fmt"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/tests/internal/process"
)

var restarts = flag.Int("restarts", 0, "run TestRestarts with so many kills, half as many rolling restarts, and a quarter as many on a busy machine")

const (
	// outageCalls is how many calls each loop makes while a master is dead: an acquire, an extend and a release, after the call that
	// was in flight.
	outageCalls = 4
	// calmCalls is how many calls each loop makes between two faults. They take at least 2 s, in which the drivers reconnect.
	calmCalls = 60
	// burnersPerCPU is how many busy processes make a busy machine.
	burnersPerCPU = 4
)

// looping are the libraries whose programs have a loop.
var looping = []struct {
	chain *toolchain
	name  string
}{{golang, "redsync/go-redis"}, {node, "redlock 5/ioredis 5"}, {python, "pottery Redlock"}, {python, "redlock-ng"}}

// TestRestarts: with their default settings, libraries fail no more acquires and extends on three seats than on three Redis masters that
// get the same faults in the same run.
func TestRestarts(t *testing.T) {
	if *restarts == 0 {
		t.Skip("make compat-restarts runs it: say -restarts")
	}
	testenv.Program(t, "redis-server")
	runners := map[*toolchain]runner{}
	for _, l := range looping {
		if runners[l.chain] != nil {
			continue
		}
		run, err := l.chain.prepare(t)
		if err != nil {
			testenv.Missing(t, err.Error())
		}
		runners[l.chain] = run
	}
	t.Run("kills", func(t *testing.T) {
		startSideBySide(t, runners).repeat(*restarts, (*sideBySide).kill)
	})
	t.Run("rolling", func(t *testing.T) {
		startSideBySide(t, runners).repeat(max(1, *restarts/2), (*sideBySide).roll)
	})
	t.Run("busy", func(t *testing.T) {
		s := startSideBySide(t, runners)
		burn(t)
		s.repeat(max(1, *restarts/4), (*sideBySide).roll)
	})
}

// sideBySide is three nodes and three Redis masters, and on each of the two systems a loop of every library.
type sideBySide struct {
	t       *testing.T
	cluster *process.Cluster
	masters []*redisserver.Server
	pairs   []loopPair
}

// loopPair is the two loops of a library.
type loopPair struct {
	library      string
	seats, redis *loop
}

func startSideBySide(t *testing.T, runners map[*toolchain]runner) *sideBySide {
	s := &sideBySide{t: t, cluster: process.Start(t, 3)}
	var addrs []string
	for range 3 {
		m := redisserver.Start(t, "redis-server", redisserver.Durable...)
		s.masters, addrs = append(s.masters, m), append(addrs, m.Addr)
	}
	for _, l := range looping {
		s.pairs = append(s.pairs, loopPair{
			library: l.name,
			seats:   startLoop(t, runners[l.chain], l.name, "seats", urls(seats(s.cluster, 0, 1, 2))),
			redis:   startLoop(t, runners[l.chain], l.name, "Redis", urls(strings.Join(addrs, ","))),
		})
	}
	s.await(calmCalls)
	for _, l := range s.loops() {
		l.reset()
	}
	return s
}

func (s *sideBySide) loops() (all []*loop) {
	for _, p := range s.pairs {
		all = append(all, p.seats, p.redis)
	}
	return all
}

// await waits until every loop has made so many more calls.
func (s *sideBySide) await(calls int) {
	from := map[*loop]int{}
	for _, l := range s.loops() {
		from[l] = l.calls()
	}
	for l, before := range from {
		process.UntilWithin(s.t, programLimit, l.name+" makes calls", func() bool { return l.calls() >= before+calls })
	}
}

// repeat injects a fault several times, ends the loops, and compares their failures on new names. The worker that keeps its name is only
// reported: on either system, two missed releases block that name for a lease, and chance decides whether a rolling restart has two.
func (s *sideBySide) repeat(times int, fault func(s *sideBySide, round int)) {
	for round := range times {
		fault(s, round)
		s.await(calmCalls)
	}
	for _, p := range s.pairs {
		seats, redis := p.seats.end(), p.redis.end()
		for _, worker := range []string{newNames, sameName} {
			row := fmt.Sprintf("%s x %d: %-20s %-4s", s.t.Name(), times, p.library, strings.TrimSuffix(worker, ":"))
			fmt.Printf("%s seats %v\n%s Redis %v\n", row, seats[worker], row, redis[worker])
		}
		if ours, theirs := seats[newNames].lost(), redis[newNames].lost(); ours > theirs {
			s.t.Errorf("%s failed %d acquires and extends on seats, and %d on Redis", p.library, ours, theirs)
		}
	}
}

// kill kills the leader and a Redis master at the same time, and starts both again when every loop has gone on without them.
func (s *sideBySide) kill(round int) {
	leader, master := s.cluster.Leader(), s.masters[round%len(s.masters)]
	logAt(s.t, "killing %s and %s", leader.ID, master.Addr)
	leader.Kill()
	master.Kill()
	s.await(outageCalls)
	leader.Start()
	master.Start()
	leader.Ready()
	master.Ready()
	logAt(s.t, "both are ready")
}

// roll restarts the nodes one at a time, and then the Redis masters.
func (s *sideBySide) roll(int) {
	for _, n := range s.cluster.Nodes {
		s.restart(n.ID, n)
	}
	for _, m := range s.masters {
		s.restart(m.Addr, m)
	}
}

// restartable is a node or a Redis master.
type restartable interface {
	Terminate() error
	Start()
	Ready()
}

func (s *sideBySide) restart(name string, server restartable) {
	began := time.Now()
	if err := server.Terminate(); err != nil {
		s.t.Fatalf("%s: %v", name, err)
	}
	exited := time.Now()
	server.Start()
	server.Ready()
	logAt(s.t, "restarted %s: %d ms to exit, %d ms to be ready", name, exited.Sub(began).Milliseconds(), time.Since(exited).Milliseconds())
}

// burn keeps all CPUs busy until the test ends.
func burn(t *testing.T) {
	for range burnersPerCPU * runtime.NumCPU() {
		cmd := exec.Command("sh", "-c", "while :; do :; done")
		cmd.SysProcAttr = testenv.ChildAttr()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			// The only error is that of the signal.
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
	}
}
