package fsm

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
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
	if got := slices.Collect(s.Leases()); !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
