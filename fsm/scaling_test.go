package fsm

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
)

// A scaling is a sequence of commands whose cost might be the product of two limits. setUp prepares it for the size n, and returns it.
type scaling struct {
	name          string
	limit, tested int // tested is 0 if it is only measured
	setUp         func(m *machine, n int) func()
}

var scalings = []scaling{
	{"multi-lock freed at once", LockNamesMax, LockNamesMax, func(m *machine, n int) func() {
		names := contendForAll(m, n, 5)
		return func() { m.do("del " + strings.Join(names, " ")); m.settle(4) }
	}},
	{"multi-lock released in order", LockNamesMax, LockNamesMax, releasedByName(func([]string) {})},
	{"multi-lock released in reverse", LockNamesMax, LockNamesMax, releasedByName(slices.Reverse)},
	{"multi-lock released in mixed order", LockNamesMax, LockNamesMax, releasedByName(func(names []string) {
		rand.New(rand.NewPCG(1, 2)).Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	})},
	{"waiters for a multi-lock cancel", LockNamesMax, 0, func(m *machine, n int) func() {
		contendForAll(m, n, 20)
		return func() { m.repeat(19, "lock.cancel k0 w%d", 1); m.settle(1) }
	}},
	{"readers are reserved", WaitersKeyMax, 0, func(m *machine, n int) func() {
		queueUp(m, n, "shared")
		return func() { m.do("del k"); m.settle(0) }
	}},
	{"permits are handed over", WaitersKeyMax, 0, func(m *machine, n int) func() {
		m.repeat(2*n, "lock.acquire k w%d 60000 wait 60000 permits "+fmt.Sprint(n), 0)
		return func() { m.repeat(n, "lock.release k w%d", 0); m.settle(0) }
	}},
	{"a node loses its waiters", WaitersKeyMax, 0, func(m *machine, n int) func() {
		queueUp(m, n, "")
		return func() { m.apply(&Entry{Kind: LoseWaits, Lost: m.origin}); m.settle(0) }
	}},
	{"one cancel in a long queue", WaitersKeyMax, 0, func(m *machine, n int) func() {
		queueUp(m, n, "")
		return func() { m.do("lock.cancel k w0"); m.settle(n - 1) }
	}},
	{"a session closes before waiters", SessionLocksMax, 0, func(m *machine, n int) func() {
		id := m.do("session.open 60000").Int
		m.repeat(n, "lock.acquire k%d holder 0 session "+fmt.Sprint(id), 0)
		m.repeat(n, "lock.acquire k%d next 60000 wait 60000", 0)
		return func() { m.do(fmt.Sprint("session.close ", id)); m.settle(0) }
	}},
	{"readers join while other sessions expire", HoldersMax - HoldersMax/1000, 10_000, func(m *machine, n int) func() {
		m.repeat(n, "lock.acquire k r%d 60000 shared", 0)
		m.do("session.open 1000")
		m.expireLate()
		return func() { m.inBacklog(min(n/10, HoldersMax/1000), "lock.acquire k new%d 60000 shared") }
	}},
	{"checks while the sessions of readers expire", SessionsMax, 10_000, func(m *machine, n int) func() {
		expireReaders(m, n)
		return func() { m.inBacklog(min(n/10, 1000), "lock.check k %d") }
	}},
	{"DBSIZE while the sessions of readers expire", SessionsMax, 10_000, func(m *machine, n int) func() {
		expireReaders(m, n)
		return func() {
			if a := m.state.Read(&Command{Args: []string{"dbsize"}}, &Client{}, At{Now: m.now}); a.Value.IsError() || a.Value.Int != 0 {
				m.tb.Fatal(spelled(a.Value))
			}
		}
	}},
}

// repeat applies n commands, which may wait. format gets the numbers from first on.
func (m *machine) repeat(n int, format string, first int) {
	for ; n > 0; n, first = n-1000, first+1000 {
		commands := make([][]string, min(n, 1000))
		for i := range commands {
			commands[i] = strings.Fields(fmt.Sprintf(format, first+i))
		}
		m.ticketed(m.index*1000, commands...)
		m.log = nil
	}
}

// settle applies entries until no waiter can be served, and checks how many are left.
func (m *machine) settle(waiting int) {
	for m.state.waiters.left() {
		m.apply(&Entry{Kind: Batches})
	}
	if got := m.state.Waiting(); got != waiting {
		m.tb.Fatalf("%d waiters, want %d", got, waiting)
	}
}

// expireLate lets the leases of a second run out in an entry that has no room to end them.
func (m *machine) expireLate() {
	m.repeat(ExpirePerEntry, "set earlier%d 1 px 500", 0)
	m.pass(2 * time.Second)
	m.apply(&Entry{Kind: Batches})
}

// inBacklog runs n commands as a part of the last entry, so that its expiries don't count toward their time.
func (m *machine) inBacklog(n int, format string) {
	m.state.scans.active = true
	for i := range n {
		a := m.state.runCommand(new(call), &Command{Args: strings.Fields(fmt.Sprintf(format, i))}, &Client{}, nil, nil)
		m.state.commit()
		if a.Value.IsError() && !Deferred(&a) {
			m.tb.Fatal(a.Value.Str)
		}
	}
}

func expireReaders(m *machine, n int) {
	first := int(m.do("session.open 1000").Int)
	m.repeat(n-1, "session.open 1000 name s%d", 0)
	m.repeat(n, "lock.acquire k r%d 0 shared session %[1]d", first)
	m.expireLate()
}

func queueUp(m *machine, n int, options string) {
	m.do("lock.acquire k holder 60000")
	m.repeat(n, "lock.acquire k w%d 60000 wait 60000 "+options, 0)
}

// contendForAll gives n names to w0, and has the next owners wait for all of them.
func contendForAll(m *machine, n, waiters int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint("k", i))
	}
	m.repeat(1+waiters, "lock.acquireall w%d 60000 "+fmt.Sprint(n, " ", strings.Join(names, " "), " wait 60000"), 0)
	return names
}

func releasedByName(arrange func([]string)) func(*machine, int) func() {
	return func(m *machine, n int) func() {
		names := contendForAll(m, n, 5)
		arrange(names)
		return func() {
			for _, name := range names {
				m.do("lock.release " + name + " w0")
			}
			m.settle(4)
		}
	}
}

// cpuTime returns the CPU time of the sequence at the size n, without garbage collection unless n is huge.
func (s scaling) cpuTime(tb testing.TB, n int) time.Duration {
	run := s.setUp(newMachine(tb, 0), n)
	runtime.GC()
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(2 << 30))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			tb.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := used()
	run()
	return used() - before
}

// TestCostsAreLinear checks that 30 times the size costs far less than 900 times the CPU time. Noise only adds time, so the least of three
// runs counts.
func TestCostsAreLinear(t *testing.T) {
	testenv.Long(t)
	for _, s := range scalings {
		if s.tested == 0 {
			continue
		}
		least := func(n int) time.Duration { return min(s.cpuTime(t, n), s.cpuTime(t, n), s.cpuTime(t, n)) }
		small, large := least(s.tested/30), least(s.tested)
		t.Logf("%s: %v, and %v for 30 times the size", s.name, small, large)
		if large > 200*small {
			t.Errorf("%s: the cost is not linear", s.name)
		}
	}
}

// BenchmarkScaling reports the CPU time of each sequence at a tenth of its limit, and at the limit.
func BenchmarkScaling(b *testing.B) {
	for _, s := range scalings {
		b.Run(s.name, func(b *testing.B) {
			for b.Loop() {
				b.ReportMetric(s.cpuTime(b, s.limit/10).Seconds()*1000, "ms/tenth")
				b.ReportMetric(s.cpuTime(b, s.limit).Seconds()*1000, "ms/limit")
			}
		})
	}
}
