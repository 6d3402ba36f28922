package fsm

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// TestLeases checks the bounds of each kind of lease, 30 s after its commands, in a state from the log and in one from a snapshot.
func TestLeases(t *testing.T) {
	const s = 1_000_000
	door := `key "door" in database 0`
	for _, c := range []struct {
		commands       string
		logged, stored Lease
	}{
		{"set door a px 100000", Lease{door, 100 * s, 100 * s}, Lease{door, 70 * s, 100 * s}},
		{"set door a px 40000; pass; pexpire door 40000", Lease{door, 40 * s, 40 * s}, Lease{door, 10 * s, 70 * s}},
		{"hset door a 1; pexpire door 100000", Lease{door, 100 * s, 100 * s}, Lease{door, 70 * s, 100 * s}},
		{"hset door a 1 b 1 c 1; hexpire door 40 fields 1 a; hexpire door 100 fields 1 b", Lease{door, 70 * s, 100 * s}, Lease{door, 70 * s, 100 * s}},
		{"lock.acquire door a 100000 shared; lock.acquire door b 40000 shared", Lease{door, 100 * s, 100 * s}, Lease{door, 70 * s, 100 * s}},
		{"lock.acquire door a 100000 delay 5000", Lease{door, 105 * s, 105 * s}, Lease{door, 75 * s, 105 * s}},
		{"set door a ex 9000000000000", Lease{door, leaseMicrosMax, leaseMicrosMax}, Lease{door, leaseMicrosMax, leaseMicrosMax}},
	} {
		m := newMachine(t, 3)
		m.do("set counter 1")
		for command := range strings.SplitSeq(c.commands+"; pass; incr counter", "; ") {
			if command == "pass" {
				m.pass(30 * time.Second)
			} else {
				m.do(command)
			}
		}
		wantLeases(t, c.commands, m.state, c.logged)
		wantLeases(t, c.commands+", from a snapshot", restored(t, m.state), c.stored)
	}
}

func TestLeasesOfSessionsAndSeats(t *testing.T) {
	m := newMachine(t, 3)
	session := strconv.FormatInt(m.do("session.open 90000").Int, 10)
	m.do("lock.acquire door a 0 session " + session)
	vote := m.batch("set vote a px 80000")
	vote.Commands[0].Space = 2
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{vote}})
	wantLeases(t, "from a snapshot", restored(t, m.state),
		Lease{"session " + session, 90_000_000, 90_000_000},
		Lease{`key "door" in database 0`, 90_000_000, 90_000_000},
		Lease{`key "vote" in database 0 of seat 2`, 80_000_000, 80_000_000})
}

func wantLeases(t *testing.T, what string, s *State, want ...Lease) {
	t.Helper()
	if got := slices.Collect(s.Leases())[1:]; !slices.Equal(got, want) { // the first is the longest recent one
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// TestLongestRecentLease checks what a backup knows of leases that have ended.
func TestLongestRecentLease(t *testing.T) {
	const month = 31 * 24 * time.Hour
	for commands, want := range map[string]time.Duration{
		"set door a": 0,
		"set door a nx px 600000; set short a px 9":                                    10 * time.Minute,
		"set door a px 1000; pexpire door 600000":                                      10 * time.Minute,
		"hset door a 1; pexpire door 600000":                                           10 * time.Minute,
		"hset door a 1 b 1; hexpire door 600 fields 1 b":                               10 * time.Minute,
		"lock.acquire door a 540000 delay 60000":                                       10 * time.Minute,
		"lock.acquire door a 600000 shared":                                            10 * time.Minute,
		"lock.acquire door a 1000 permits 2; lock.extend door a 600000":                10 * time.Minute,
		"session.open 600000; lock.acquire door a 0 session 1":                         10 * time.Minute,
		"set door a ex 600; month; set b a ex 1; month; set b a ex 1":                  10 * time.Minute,
		"set b a ex 600; month; month; set door a ex 1; month; month; set door a ex 2": 2 * time.Second,
	} {
		m := newMachine(t, 3)
		for command := range strings.SplitSeq(commands+"; session.close 1; flushall", "; ") {
			if command == "month" {
				m.pass(month)
			} else {
				m.try(command)
			}
			m.state = restored(t, m.state)
		}
		var wanted []Lease
		if want > 0 {
			wanted = []Lease{{`a recent lease of key "door" in database 0`, want.Microseconds(), want.Microseconds()}}
		}
		if got := slices.Collect(m.state.Leases()); !slices.Equal(got, wanted) || !m.state.RemembersLeases() {
			t.Errorf("%s: got %v, want %v", commands, got, wanted)
		}
	}
}

// TestOlderDataRemembersNoLease also checks that an upgraded cluster doesn't claim to know the leases from before.
func TestOlderDataRemembersNoLease(t *testing.T) {
	m := newMachineOf(t, 3, byte(rule.LeasesRemembered)-1)
	m.do("set door a px 600000")
	m.state = restored(t, m.state)
	m.do("del door")
	if got := slices.Collect(m.state.Leases()); len(got) > 0 || m.state.RemembersLeases() {
		t.Errorf("got %v", got)
	}
	m.version = EntryVersion
	for days, want := range []bool{false, false, true} {
		m.do("set door a px 1000")
		if got := restored(t, m.state).RemembersLeases(); got != want {
			t.Errorf("%d days after the upgrade it remembers the leases: %v", 20*days, got)
		}
		m.pass(20 * 24 * time.Hour)
	}
}
