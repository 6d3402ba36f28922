package fsm

import (
	"bytes"
	"cmp"
	goflag "flag"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
)

var names = goflag.Int("names", 5_000, "how often six new names are locked and released")

func snapshotSize(t *testing.T, s *State) int {
	t.Helper()
	var b bytes.Buffer
	if _, err := s.Snapshot().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Len()
}

// liveHeap is what is in use after a collection.
func liveHeap() uint64 {
	runtime.GC()
	var ms runtime.MemStats
	runtime.ReadMemStats(&ms)
	return ms.HeapAlloc
}

// TestNamesLeaveNothing: P10. Names that were locked in every way and released or
// run out leave neither memory nor bytes of a snapshot.
func TestNamesLeaveNothing(t *testing.T) {
	m := newMachine(t, 3)
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch("lock.break x")}})
	before, bytesBefore, heapBefore := m.state.Memory(), snapshotSize(t, m.state), liveHeap()
	session := 0
	for i := range *names {
		if i%500 == 0 {
			session = int(m.do("session.open 501").Int)
		}
		b := m.batch(
			fmt.Sprintf("lock.acquire a%d x 1000 delay 50", i), fmt.Sprintf("lock.release a%d x", i),
			fmt.Sprintf("lock.acquire b%d x 20 shared delay 30 note n", i),
			fmt.Sprintf("lock.acquire c%d x 0 session %d permits 3", i, session),
			fmt.Sprintf("lock.acquire d%d x 30 delay 10", i),
			fmt.Sprintf("lock.acquireall x 20 2 e%d f%d", i, i),
		)
		b.Acked = m.number
		m.pass(time.Millisecond)
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
		m.log = nil
	}
	if kept := m.state.released.byName.Len(); kept > ReleasesMax || kept == 0 {
		t.Errorf("%d releases are remembered", kept)
	}
	for range 20 {
		m.pass(10 * time.Second)
		b := m.batch("lock.break x")
		b.Acked = m.number
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
	}
	// Numbers have become longer: the clock, the tokens, and the removals are remembered for WATCH.
	if after := m.state.Memory(); after != before {
		t.Errorf("%d bytes are counted, %d before", after, before)
	}
	if after := snapshotSize(t, m.state); after > bytesBefore+4*watchedRemovals+1000 {
		t.Errorf("a snapshot has %d bytes, %d before", after, bytesBefore)
	}
	if after := liveHeap(); after > heapBefore+16<<20 {
		t.Errorf("%d MB of heap are in use, %d before", after>>20, heapBefore>>20)
	}
	if n := m.state.sessions.byID.Len() + m.state.sessions.locks.Len() + m.state.clients.busy + m.state.deadlines.Len(); n != 0 {
		t.Errorf("%d sessions, places, holders and deadlines are left", n)
	}
}

// TestReleasesAreBounded: P10. What is remembered of releases has a bound in
// number, the oldest go first.
func TestReleasesAreBounded(t *testing.T) {
	m := newMachine(t, 0)
	for i := range ReleasesMax/100 + 10 {
		var commands []string
		for j := range 100 {
			commands = append(commands, fmt.Sprintf("lock.acquire n%d o 1000", i*100+j), fmt.Sprintf("lock.release n%d o", i*100+j))
		}
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(commands...)}})
		m.log = nil
	}
	if n := m.state.released.byName.Len(); n != ReleasesMax {
		t.Errorf("%d releases are remembered, want %d", n, ReleasesMax)
	}
	if got := m.do("lock.release n0 o").Int; got != 0 {
		t.Error("the oldest is still remembered")
	}
	if got := m.do(fmt.Sprintf("lock.release n%d o", ReleasesMax+500)).Int; got != 1 {
		t.Error("a late one is forgotten")
	}
}

// TestOverdueCountsAsEnded: P1, P8. What more than one entry's bound keeps from
// being ended shows as ended, and as in its delay.
func TestOverdueCountsAsEnded(t *testing.T) {
	m := newMachine(t, 1)
	session := m.do("session.open 1500").Int
	var commands []string
	for i := range ExpirePerEntry {
		commands = append(commands, fmt.Sprintf("set k%05d v px 1000", i))
	}
	commands = append(commands,
		"lock.acquire z1 x 1100 delay 5000", "lock.acquire z2 x 1100 shared delay 5000", "lock.acquire z3 x 1100 permits 1", "lock.acquire z4 x 1100",
		fmt.Sprintf("lock.acquire z5 x 0 session %d", session), fmt.Sprintf("lock.acquire z6 x 0 session %d shared", session),
		fmt.Sprintf("lock.acquire z7 x 0 session %d delay 5000", session), fmt.Sprintf("lock.acquire z8 x 0 session %d permits 2 delay 5000", session))
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(commands...)}})
	m.pass(2 * time.Second)
	for _, c := range []struct{ command, want string }{
		{"dbsize", "4"},
		{"exists z1 z2 z3 z4 z5 z6 z7 z8", "4"}, {"type z1", "lock"}, {"type z2", "lock"}, {"type z7", "lock"}, {"type z8", "lock"},
		{"pttl z1", "4100"}, {"pttl z8", "4500"}, {"get z5", "nil"}, {"lock.token z6 x", "nil"}, {"lock.check z3 4", "0"},
		{"session.list", `["0", []]`}, {fmt.Sprintf("session.keepalive %d", session), "0"},
		{"lock.acquire z1 y 100", "nil"}, {"set z1 y nx px 100", "nil"}, {"lock.acquire z2 y 100 shared", "nil"}, {"lock.acquire z8 y 100 permits 2", "nil"},
		{"lock.release z4 x", "0"},
	} {
		got := m.overdue(t, c.command)
		if got != c.want {
			t.Errorf("%s answers %s, want %s", c.command, got, c.want)
		}
	}
	for _, name := range []string{"z3", "z4", "z5", "z6"} {
		if got := m.overdue(t, "lock.acquire "+name+" y 100"); got[0] != '[' {
			t.Errorf("%s can't be had: %s", name, got)
		}
	}
}

// overdue is what a command answers in the first entry that comes when all
// leases are overdue, on a copy of the machine.
func (m *machine) overdue(t *testing.T, command string) string {
	t.Helper()
	x := *m
	x.state = restored(t, m.state)
	res := x.apply(&Entry{Kind: Batches, Batches: []Batch{x.batch(command)}})
	return spelled(res.Batches[0].Answers[0].Value)
}

// TestSessionIsBounded: P8. A session has at most SessionLocksMax locks, and its
// end is one entry whatever it has.
func TestSessionIsBounded(t *testing.T) {
	m := newMachine(t, 0)
	session := m.do("session.open 1000").Int
	var commands []string
	for i := range SessionLocksMax + 1 {
		commands = append(commands, fmt.Sprintf("lock.acquire n%d o 0 session %d shared", i, session))
	}
	res := m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch(commands...)}})
	answers := res.Batches[0].Answers
	if last := answers[len(answers)-1].Value; last.Str != errSessionFull.Str || answers[len(answers)-2].Value.IsError() {
		t.Errorf("the lock over the limit: %+v", last)
	}
	if got := m.do(fmt.Sprintf("lock.acquire n5 o 0 session %d shared", session)); got.IsError() {
		t.Errorf("asked again in a full session: %s", got.Str)
	}
	m.pass(time.Second)
	m.apply(&Entry{Kind: Batches})
	if n := m.state.Keys(SharedSpace); n != 0 {
		t.Errorf("%d locks outlive their session", n)
	}
}

// TestHoldsAreBounded: P8. An owner has at most HoldsMax holds of a lock, and a connection SessionLocksMax ephemeral locks. What is there
// can still be asked for again.
func TestHoldsAreBounded(t *testing.T) {
	m := newMachine(t, 0)
	var holds, locks []string
	for i := range HoldsMax {
		holds = append(holds, fmt.Sprintf("lock.acquire door o 60000 hold h%d", i))
	}
	for i := range SessionLocksMax {
		locks = append(locks, fmt.Sprintf("lock.acquire n%d o 60000 ephemeral 7", i))
	}
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(holds...)}})
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(locks...)}})
	for _, tt := range []struct {
		command string
		refused reply.Value
	}{
		{"lock.acquire door o 60000 hold more", errHoldsMax},
		{"lock.acquire door o 60000 hold h5", reply.Value{}},
		{"lock.acquire more o 60000 ephemeral 7", errEphemeralMax},
		{"lock.acquire more o 60000 ephemeral 8", reply.Value{}},
		{"lock.acquire n5 o 60000", reply.Value{}},
		{"lock.acquire n5 o 60000 ephemeral 7", reply.Value{}},
		{"lock.acquireall o 60000 2 n5 n6 ephemeral 7", reply.Value{}},
		{"lock.acquireall o 60000 2 n5 free ephemeral 7", errEphemeralMax},
	} {
		if got := m.try(tt.command); got.IsError() != tt.refused.IsError() || got.IsError() && got.Str != tt.refused.Str {
			t.Errorf("%s: %+v", tt.command, got)
		}
	}
	if got := m.do("_disconnect 7").Int; got != 0 || m.state.Keys(SharedSpace) != 2 {
		t.Errorf("%d locks of the connection are left, and %d others", got, m.state.Keys(SharedSpace))
	}
}

// TestHoldersShown: P8. What tells of a lock that very many hold shows some of them,
// and how many there are; a list of such locks has more pages.
func TestHoldersShown(t *testing.T) {
	const names, holders = PageMax/HoldersShown + 2, HoldersShown + 1
	m := newMachine(t, 3)
	for i := range names {
		var cmds []string
		for k := range holders {
			cmds = append(cmds, fmt.Sprintf("lock.acquire l%d o%d 60000 shared", i, k))
		}
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(cmds...)}})
	}
	field := func(info reply.Value, name string) reply.Value {
		for i := 0; i < len(info.Elems); i += 2 {
			if info.Elems[i].Str == name {
				return info.Elems[i+1]
			}
		}
		t.Fatalf("no %s in what is told", name)
		return reply.Value{}
	}
	info := m.do("lock.info l1")
	if n, shown := field(info, "holding").Int, len(field(info, "holders").Elems); n != holders || shown != HoldersShown {
		t.Errorf("%d holders, %d shown", n, shown)
	}
	page := m.do("lock.list count 10000")
	if n := len(page.Elems[1].Elems); n != PageMax/HoldersShown {
		t.Errorf("a page of %d names", n)
	}
	if rest := m.do("lock.list count 10000 cursor " + page.Elems[0].Str); rest.Elems[0].Str != "0" || len(rest.Elems[1].Elems) != 2 {
		t.Errorf("the rest has %d names", len(rest.Elems[1].Elems))
	}
}

// TestLargeValuesInALockList: P8. Names whose values are no owners of locks, and long ones that
// are, keep nobody from seeing all the others: a page has few of them.
func TestLargeValuesInALockList(t *testing.T) {
	const names, shared = 12, 2
	m := newMachine(t, 3)
	long, large := strings.Repeat("o", OwnerMax), strings.Repeat("v", ValueMax)
	for i := range names {
		m.do(fmt.Sprintf("set v%d %s", i, large))
	}
	for i := range shared {
		for k := range 2 * TextsShown / OwnerMax {
			m.do(fmt.Sprintf("lock.acquire l%d %d%s 60000 shared", i, k, long[10:]))
		}
	}
	seen := 0
	for cursor := ""; cursor != "0"; {
		page := m.do("lock.list cursor " + cmp.Or(cursor, "0"))
		if page.IsError() || page.Size() > 4*TextsShown {
			t.Fatalf("%d bytes: %.100s", page.Size(), page.Str)
		}
		cursor = page.Elems[0].Str
		seen += len(page.Elems[1].Elems)
	}
	if seen != names+shared {
		t.Errorf("%d names are listed, want %d", seen, names+shared)
	}
}

// TestManyHoldersEnd: P8. The end of a lock that very many hold is one step, in which
// each of them costs little.
func TestManyHoldersEnd(t *testing.T) {
	const holders = 20_000
	m := newMachine(t, 3)
	var cmds []string
	for k := range holders {
		cmds = append(cmds, fmt.Sprintf("lock.acquire door o%d 1000 shared", k))
	}
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(cmds...)}})
	m.pass(2 * time.Second)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	gone := m.do("exists door")
	runtime.ReadMemStats(&after)
	if gone.Int != 0 {
		t.Error("the name is still held")
	}
	if each := (after.TotalAlloc - before.TotalAlloc) / holders; each > 1000 {
		t.Errorf("the end of each holder allocated %d bytes", each)
	}
}

// TestOverdueHoldersAreGone: P1, P2. Among more overdue leases than one entry ends, a lock that several
// hold is free when the last of them has run out, not before, and nothing of them is left to the next holder.
func TestOverdueHoldersAreGone(t *testing.T) {
	m := newMachine(t, 0)
	var commands []string
	for i := range ExpirePerEntry {
		commands = append(commands, fmt.Sprintf("set k%05d v px 1000", i))
	}
	session := m.do("session.open 1100").Int
	inSession := fmt.Sprintf("0 session %d shared", session)
	commands = append(commands,
		// One that ended has left a delay, which is over by now, as is the other's session.
		"lock.acquire a x 500 shared delay 700", "lock.acquire a y "+inSession,
		// One has a lease that runs, the other an offer for longer, but its session has ended.
		"lock.acquire b x 60000")
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(commands...)}})
	m.ticketed(1, strings.Fields("lock.acquire b y 1900 shared wait 9"))
	m.ticketed(2, strings.Fields("lock.acquire b z "+inSession+" wait 9"))
	m.do("lock.release b x")
	m.do("_take b y 1900 shared")
	m.pass(600 * time.Millisecond)
	m.do("exists a")
	m.pass(900 * time.Millisecond)
	res := m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch("lock.acquire b w 100", "lock.acquire a y 60000 shared")}})
	if got := spelled(res.Batches[0].Answers[0].Value); got != "nil" {
		t.Errorf("what another holds is granted: %s", got)
	}
	if got := spelled(res.Batches[0].Answers[1].Value); got[0] != '[' {
		t.Errorf("what nobody holds is not granted: %s", got)
	}
	m.apply(&Entry{Kind: Batches})
	if got := spelled(m.do("lock.token a y")); got == "nil" {
		t.Error("a lease of a minute ended with a session that it has nothing to do with")
	}
}
