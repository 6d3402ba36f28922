package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// newRound returns the tag of a round's first attempt.
func (m *machine) newRound(lane uint64) Tag {
	return Tag{Stream: 7, Lane: lane, Round: m.index, Attempt: m.index, Since: m.index}
}

// resent returns the tag of a further attempt.
func (m *machine) resent(t Tag) Tag {
	t.Attempt, t.Resent = m.index+1, true
	return t
}

// tagged applies commands, numbered from t.Number, and returns the result. The state then restarts from its snapshot.
func (m *machine) tagged(user string, t Tag, commands ...string) Result {
	m.tb.Helper()
	b := m.batch(commands...)
	b.Clients[0].User, b.Acked = user, m.number-1
	for i := range b.Commands {
		own := t
		own.Number += uint64(i)
		b.Commands[i].Tag, b.Commands[i].RequestID = &own, m.index<<10+uint64(i)
	}
	res := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}})
	if m.state.streams.bytes < 1<<20 {
		back := restored(m.tb, m.state)
		if back.Hash() != m.state.Hash() || back.streams.bytes != m.state.streams.bytes {
			m.tb.Fatal("the snapshot gives another state")
		}
		m.state = back
	}
	return res
}

// expectTagged fails the test unless the replies begin as wanted. "!" stands before an error that is no reply of the command.
func (m *machine) expectTagged(t Tag, commands, want string) {
	m.tb.Helper()
	var got []string
	for _, a := range m.tagged("", t, strings.Split(commands, "; ")...).Batches[0].Answers {
		v, final := Unseal(a.Value)
		got = append(got, spelled(v))
		if !final {
			got[len(got)-1] = "!" + spelled(v)
		}
	}
	if text := strings.Join(got, "; "); !strings.HasPrefix(text, want) {
		m.tb.Fatalf("%s: got %s, want %s", commands, text, want)
	}
}

func TestResentCommandsRunOnce(t *testing.T) {
	m := newMachine(t, 0)
	round := m.newRound(1)
	m.expectTagged(round, "incr n; get n", `1; "1"`)
	m.do("incr n")
	m.expectTagged(m.resent(round), "incr n; get n; incr n", `1; "1"; 3`)
	m.expectTagged(m.newRound(1), "incr n", "4")
}

// TestRepliesAreNotTakenForSignals: a script may return the text of any answer.
func TestRepliesAreNotTakenForSignals(t *testing.T) {
	for _, v := range []string{"{ok='WAITS'}", "{ok='OFFERED'}", "{err=ARGV[1]}"} {
		m := newMachine(t, 0)
		round, script := m.newRound(1), "eval redis.call('incr','n');return("+v+") 0 CLUSTERDOWN"
		for _, tag := range []Tag{round, m.resent(round)} {
			if _, final := Unseal(m.tagged("", tag, script).Batches[0].Answers[0].Value); !final {
				t.Errorf("%s is taken for no reply", v)
			}
		}
		if n := m.do("get n").Str; n != "1" {
			t.Errorf("%s ran %s times", v, n)
		}
	}
}

func TestCachedGrantShrinks(t *testing.T) {
	m := newMachine(t, 0)
	round := m.newRound(1)
	m.tagged("", round, "set k v nx px 1000")
	for _, want := range []int64{400_000, 1} {
		m.pass(600 * time.Millisecond)
		if got := m.tagged("", m.resent(round), "set k v nx px 1000").Batches[0].Answers[0].Grant; got != want {
			t.Errorf("the grant has %d µs left, want %d", got, want)
		}
	}
}

func TestLateAttemptsAreRefused(t *testing.T) {
	const refused = "!error: CLUSTERDOWN"
	m := newMachine(t, 0)
	first := m.newRound(1)
	m.expectTagged(m.resent(first), "incr n", "1")
	m.expectTagged(m.newRound(1), "incr n", "2")
	m.expectTagged(first, "incr n", refused)

	recalled := m.newRound(2)
	recalled.Attempt++
	m.do("get n")
	m.expectTagged(m.resent(recalled), "_recall", "!error: "+ErrNotRun.Str)
	m.expectTagged(recalled, "incr n", refused)

	acquire := m.newRound(3)
	m.do("get n")
	release := m.newRound(4)
	release.Fence = release.Attempt
	m.expectTagged(release, "del lock", "0")
	m.expectTagged(acquire, "set lock me nx", refused)
}

func TestNoCommandRunsAfterALaterOne(t *testing.T) {
	m := newMachine(t, 0)
	round := m.newRound(1)
	second := round
	second.Number = 1
	m.expectTagged(second, "rpush list a", "1")
	m.expectTagged(m.resent(round), "lpop list; rpush list a", "error: TRYAGAIN a later")
}

func TestResentWaitKeepsItsPlace(t *testing.T) {
	for _, wait := range []string{"blpop list 0", "lock.acquire door %s 1000 wait 9000"} {
		for _, fenced := range []bool{false, true} {
			m := newMachine(t, 0)
			m.do("lock.acquire door holder 9000")
			of := func(owner string) string { return strings.Replace(wait, "%s", owner, 1) }
			round, rival := m.newRound(1), m.newRound(1)
			rival.Stream++
			m.expectTagged(round, of("first"), "WAITS")
			m.expectTagged(rival, of("second"), "WAITS")
			if other := m.newRound(2); fenced {
				other.Fence = other.Attempt
				if res := m.tagged("", other, "incr n"); (len(res.Woken) == 1) != strings.HasPrefix(wait, "blpop") {
					t.Fatalf("the fence has ended %d waits", len(res.Woken))
				}
			}
			m.pass(time.Second)
			request := m.index << 10
			m.expectTagged(m.resent(round), of("first"), "WAITS")
			woken := m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch("rpush list a", "lock.release door holder")}}).Woken
			if len(woken) != 1 || woken[0].RequestID != request || m.state.Waiting() != 1 {
				t.Fatalf("%s: served %+v, and %d wait", wait, woken, m.state.Waiting())
			}
			want := map[bool]string{true: `["list", "a"]`, false: "["}[strings.HasPrefix(wait, "blpop")]
			m.expectTagged(m.resent(round), of("first"), want)
		}
	}
}

func TestLanesExpire(t *testing.T) {
	m := newMachine(t, 0)
	done, waits, unsent := m.newRound(1), m.newRound(2), m.newRound(3)
	m.expectTagged(done, "incr n", "1")
	m.expectTagged(waits, "blpop list 0", "WAITS")
	m.pass(59 * time.Second)
	m.expectTagged(m.resent(done), "incr n", "1")
	fresh := m.newRound(4)
	m.pass(time.Hour)
	m.expectTagged(m.resent(done), "incr n", "error: ERR outcome unknown")
	m.expectTagged(done, "incr n", "error: TRYAGAIN")
	m.expectTagged(unsent, "incr n", "error: TRYAGAIN")
	m.expectTagged(m.resent(fresh), "incr n", "2")
	m.do("rpush list a")
	m.expectTagged(m.resent(waits), "blpop list 0", `["list", "a"]`)
	m.pass(time.Minute)
	m.do("get n")
	if ss := &m.state.streams; len(ss.users) > 0 || ss.bytes != 0 || ss.idle.Len()+ss.waiting.Len() > 0 {
		t.Errorf("%d users and %d bytes are left", len(ss.users), ss.bytes)
	}
}

func TestLargeRepliesAreLost(t *testing.T) {
	m := newMachine(t, 0)
	m.do(fmt.Sprint("setrange big ", CachedReplyMax*2/3, " x"))
	round := m.newRound(1)
	m.expectTagged(round, "get big; incr n", `"\x00`)
	m.expectTagged(m.resent(round), "get big; incr n", `"\x00`)
	m.tagged("", m.resent(round), "get big", "incr n", "get big", "incr n")
	unknown := "error: " + ErrUnknownOutcome.Str + "; "
	m.expectTagged(m.resent(round), "get big; incr n; get big; incr n", unknown+unknown+unknown+"2")
}

// TestUsersHaveTheirOwnStreams: a user that sends the same tags, or fills the memory, changes nothing for another.
func TestUsersHaveTheirOwnStreams(t *testing.T) {
	m := newMachine(t, 0)
	m.tryAs(System, "_acl setuser other on nopass +@all ~*")
	m.do(fmt.Sprint("setrange big ", CachedReplyMax*9/10, " x"))
	round, unsent := m.newRound(1), m.newRound(2)
	m.expectTagged(round, "incr n", "1")
	copied := m.resent(round)
	copied.Attempt, copied.Fence = 1<<40, 1<<40
	if v := m.tagged("other", copied, "incr n").Batches[0].Answers[0].Value; v.Int != 2 {
		t.Errorf("the other user got %s", spelled(v))
	}
	for lane := range uint64(streamsBytesMax/CachedReplyMax + 10) {
		big := m.newRound(100 + lane)
		big.Stream++
		m.tagged("other", big, "get big")
		m.log = nil
	}
	if bytes := m.state.streams.bytes; bytes > streamsBytesMax {
		t.Errorf("the lanes have %d bytes", bytes)
	}
	if v, _ := Unseal(m.tagged("other", copied, "incr n").Batches[0].Answers[0].Value); v.Str != ErrUnknownOutcome.Str {
		t.Errorf("an evicted command got %s", spelled(v))
	}
	m.expectTagged(m.resent(round), "incr n", "1")
	m.expectTagged(m.resent(unsent), "incr n", "3")
}

func TestRestoredClusterRunsNoOldRound(t *testing.T) {
	m := newMachine(t, 0)
	round := m.newRound(1)
	m.expectTagged(round, "incr n", "1")
	if err := m.state.Refound(&Refounding{Cluster: "new", Node: "n1", Tokens: 1 << 30}); err != nil {
		t.Fatal(err)
	}
	m.index, m.number = m.state.Applied(), 0
	m.origin = m.apply(&Entry{Kind: OpenProducer, Open: Open{Node: "n1", Disk: "d2", Epoch: 1}}).Producer
	m.expectTagged(m.resent(round), "incr n", "error: ERR outcome unknown")
	m.expectTagged(m.newRound(1), "incr n", "2")
}

func TestDeferredCommandIsNotCached(t *testing.T) {
	m := newMachine(t, 0)
	round, b := m.newRound(1), m.batch("eval")
	b.Commands[0].Args, b.Commands[0].Tag = []string{"eval", "for i = 1, 100000 do end return redis.call('incr', 'n')", "0"}, &round
	for i, throttled := range []bool{true, false, true} {
		a := m.apply(&Entry{Kind: Batches, Throttled: throttled, Batches: []Batch{b}}).Batches[0].Answers[0]
		if Deferred(&a) != (i == 0) || i > 0 && a.Value.Int != 1 {
			t.Fatalf("answer %d is %+v", i, a)
		}
		b.Sequence, b.Acked = b.Sequence+1, b.Sequence
	}
}
