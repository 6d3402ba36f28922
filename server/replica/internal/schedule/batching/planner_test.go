package batching

import (
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/regroup"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

const ms = time.Millisecond

var start = time.Unix(1000, 0)

// term plays a leader with three free seats.
type term struct {
	*Planner
	now time.Time
}

func (*term) Seats() int                     { return 3 }
func (*term) FreeSeats(uint8, string) uint16 { return 0b1110 }

func newTerm(w Write) *term {
	t := &term{now: start}
	t.Planner = New(t)
	for range 100 {
		t.Written(w, t.now)
	}
	return t
}

// commit proposes and applies an entry in a millisecond.
func (t *term) commit(f *Flight) *Flight {
	t.Propose(f, t.now)
	t.now = t.now.Add(ms)
	f.Committed = t.now
	t.Applied(f, t.now)
	return f
}

// vote commits an entry with votes such as "a1 b2", each a client and a seat, and returns how long it has waited for more.
func (t *term) vote(key, votes string) time.Duration {
	var batches []fsm.Batch
	for i, v := range strings.Fields(votes) {
		cmd := fsm.Command{Space: v[1] - '0', Args: []string{"set", key, v[:1], "nx"}}
		batches = append(batches, fsm.Batch{Clients: []fsm.Client{{Addr: v}}, Commands: []fsm.Command{cmd}})
		t.Rounds.Add(&batches[i], i, t.now)
	}
	began, f := t.now, new(Flight)
	for wait := t.AwaitSeats(0, t.now); wait > 0; wait = t.AwaitSeats(0, t.now) {
		t.now = t.now.Add(wait)
	}
	t.Seal(f, batches, t.now)
	return t.commit(f).Began.Sub(began)
}

func TestWindow(t *testing.T) {
	for w, want := range map[Write]int{
		{Took: ms, RoundTrip: ms / 2}:                    1,
		{Took: ms, RoundTrip: 10 * ms}:                   11,
		{RoundTrip: ms}:                                  5,
		{Took: ms, RoundTrip: time.Second}:               schedule.WindowMax,
		{Took: ms, FixedWindow: 3}:                       3,
		{Took: ms, RoundTrip: 10 * ms, Exhausted: start}: 1,
		{Took: ms, RoundTrip: 10 * ms, Exhausted: start.Add(-schedule.ThrottleMax)}: 11,
	} {
		p := newTerm(w)
		for ; !p.IsFull(); p.Written(w, start) {
			f := new(Flight)
			p.Propose(f, start)
			if !p.IsFull() || f.SharesBudget != (p.InFlight() > 1) {
				t.Fatalf("%+v: entry %d is %+v; full during its write: %v", w, p.InFlight(), f, p.IsFull())
			}
		}
		if p.InFlight() != want {
			t.Errorf("%+v: %d entries in flight, want %d", w, p.InFlight(), want)
		}
	}
}

func TestThrottle(t *testing.T) {
	for took, lasts := range map[time.Duration]time.Duration{10 * ms: 30 * ms, time.Minute: schedule.ThrottleMax} {
		p, f := newTerm(Write{}), &Flight{Committed: start, StoppedScript: true}
		p.Propose(f, start)
		p.Applied(f, start.Add(took))
		p.now = start.Add(took + lasts - 1)
		if !p.commit(new(Flight)).Throttled || p.commit(new(Flight)).Throttled {
			t.Errorf("a script of %v doesn't throttle for %v", took, lasts)
		}
	}
}

func TestRegroup(t *testing.T) {
	for name, c := range map[string]struct {
		commits        []Calls // repeated
		behind, queued Calls
		want           time.Duration
	}{
		"one client":         {commits: []Calls{{Shared: 1}}},
		"closed loop":        {commits: []Calls{{Shared: 10}}, queued: Calls{Shared: 9}, want: 2 * ms},
		"all have returned":  {commits: []Calls{{Shared: 10}}, queued: Calls{Shared: 10}},
		"many clients":       {commits: []Calls{{Shared: 1000}}, want: schedule.DelayMax},
		"random arrivals":    {commits: []Calls{{Shared: 2}, {Shared: 10}}},
		"steady stream":      {commits: []Calls{{Shared: 10}}, behind: Calls{Shared: 10}, want: ms / 2},
		"distant clients":    {commits: []Calls{{Distant: 10}}},
		"seats":              {commits: []Calls{{Seats: 10}}, want: 2 * ms},
		"shared port passes": {commits: []Calls{{Seats: 10}}, queued: Calls{Shared: 1}},
	} {
		p, g := newTerm(Write{}), Group{}
		for i := range regroup.Commits {
			f := p.commit(&Flight{Calls: c.commits[i%len(c.commits)]})
			g = p.Regroup(f, c.behind, p.now)
		}
		if got := p.AwaitGroup(g, c.queued, p.now); got != c.want || p.AwaitGroup(g, c.queued, p.now.Add(got+1)) != 0 {
			t.Errorf("%s: the entry waits for %v, want %v", name, got, c.want)
		}
	}
}

// TestWaitForSeats: client a is known to ask all seats at once, and seat 0 is the shared port.
func TestWaitForSeats(t *testing.T) {
	const round, favorite = schedule.RoundDelayCommits * ms, schedule.DelayMax
	for votes, want := range map[string][2]time.Duration{ // with a window of 1 and of 2
		"a1 a2 a3":    {0, 0},
		"b1":          {0, 0},
		"a1 a2":       {round, round},
		"a1 a2 b0":    {0, 0},
		"a1 a2 b1":    {round, 0},
		"b1 c2":       {favorite, favorite},
		"a1 a2 b3":    {round + favorite, favorite},
		"a1 a2 b3 c0": {favorite, favorite},
	} {
		for i := range want {
			p := newTerm(Write{FixedWindow: i + 1})
			p.vote("earlier", "a1 a2 a3")
			if got := p.vote("k", votes); got != want[i] {
				t.Errorf("%s with a window of %d: the entry waits for %v, want %v", votes, i+1, got, want[i])
			}
		}
	}
}
