package fsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/seed"
)

// onSeat applies one command on a seat, and returns its reply.
func (m *machine) onSeat(seat int, command string) string {
	b := m.batch(command)
	b.Commands[0].Space, b.Acked = uint8(seat), m.number-1
	return spelled(m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers[0].Value)
}

// TestStaleVotes has these steps: a verb and the seats that get it, or a pause. "has" checks which seats have a vote.
func TestStaleVotes(t *testing.T) {
	commands := map[string][2]string{
		"set": {"set k me nx px 60000", "OK"}, "short": {"set k me nx px 500", "OK"}, "rival": {"set k other nx px 60000", "OK"},
		"extend": {"pexpire k 60000", "1"}, "del": {"del k", "1"}, "refused": {"set k me nx px 60000", "error: " + errVoteTaken.Str},
		"break": {"lock.break k", "1"}, "other": {"lock.break kk", "0"}, "flushdb": {"flushdb", "OK"}, "flushall": {"flushall", "OK"},
	}
	for name, steps := range map[string]string{
		"a missed release":           "set 123; del 12; 900ms; has 3; 200ms; has; rival 123",
		"a late release":             "set 123; del 12; 900ms; del 3; set 1; has 1",
		"two missed releases":        "set 123; del 13; 2s; rival 123; del 12; 2s; has",
		"one deletion":               "set 123; del 1; 2s; has 23",
		"one of two votes":           "set 12; del 1; 2s; has 2",
		"expiry":                     "short 12; set 3; 2s; has 3",
		"expiry and a deletion":      "short 1; set 23; 1s; del 2; 2s; has 3",
		"extended meanwhile":         "set 123; del 1; 1ms; extend 3; del 2; 2s; has 3",
		"extended afterwards":        "set 123; del 12; extend 3; 2s; has 3",
		"set meanwhile":              "set 123; del 1; set 1; del 23; 2s; has 1",
		"the value returns":          "set 123; del 12; set 1; 59s; has 13",
		"the value returns late":     "set 123; del 12; 2s; has; set 1; has 13; 59s; has 1",
		"it releases again":          "set 123; del 12; 2s; set 12; del 12; 2s; has",
		"it finds its seat taken":    "set 123; del 12; 2s; rival 3; refused 12; has 3; del 3; set 1; has 13",
		"its first lease has ended":  "set 123; del 12; 2s; rival 3; 58s; set 12",
		"a break":                    "set 123; del 1; break 0; set 1; has 1; set 23",
		"a break after the vote":     "set 123; del 12; 2s; rival 1; break 0; set 1; has 1",
		"a break of another name":    "set 123; del 12; 2s; other 0; set 1; has 13",
		"a flush":                    "set 123; del 1; flushall 23; set 1; has 1; set 23",
		"a flush after the vote":     "set 123; del 12; 2s; flushdb 3; set 1; has 1",
		"a flush of other seats":     "set 123; del 12; 2s; flushall 012; set 1; has 13",
		"five seats keep a majority": "set 12345; del 12; 2s; has 345; del 3; 2s; has",
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, uint8(3+2*strings.Count(steps, "12345")))
			for step := range strings.SplitSeq(steps, "; ") {
				verb, seats, _ := strings.Cut(step, " ")
				if pause, err := time.ParseDuration(verb); err == nil {
					m.pass(pause)
				} else if got := m.seatsWith("k"); verb == "has" && got != seats {
					t.Fatalf("%s: the seats %q have a vote", step, got)
				}
				for _, seat := range seats {
					if c, ok := commands[verb]; ok && m.onSeat(int(seat-'0'), c[0]) != c[1] {
						t.Fatalf("%s: seat %c has another reply", step, seat)
					}
				}
				m.state = restored(t, m.state)
			}
		})
	}
}

func (m *machine) seatsWith(key string) (seats string) {
	for seat := 1; seat <= int(m.state.cluster.Seats); seat++ {
		if m.onSeat(seat, "exists "+key) == "1" {
			seats += fmt.Sprint(seat)
		}
	}
	return seats
}

func TestOlderEntriesKeepStaleVotes(t *testing.T) {
	m := newMachineOf(t, 3, 18)
	for seat := range 3 {
		m.onSeat(seat+1, "set k me px 60000")
	}
	m.onSeat(1, "del k")
	m.onSeat(2, "del k")
	m.pass(2 * time.Second)
	if m.seatsWith("k") != "3" {
		t.Error("the vote has ended")
	}
}

// TestReusedValuesHaveOneHolder: two clients never change their values. Each seat runs a client's commands in order, but seconds apart
// from the other seats, and loses some releases. That is safe on Redis.
func TestReusedValuesHaveOneHolder(t *testing.T) {
	rng := rand.New(rand.NewPCG(seed.New(t, 0), 0))
	for range 200 {
		m := newMachine(t, 3)
		clients := []*slowVoter{{value: "a"}, {value: "b"}}
		for i, client := 0, 0; i < 1000; i++ {
			if rng.IntN(4) == 0 {
				client = 1 - client
				m.pass(1100 * time.Millisecond)
			}
			clients[client].step(m, rng)
			if clients[0].votes >= 2 && clients[1].votes >= 2 {
				t.Fatal("both hold the lock")
			}
		}
	}
}

type slowVoter struct {
	value          string
	attempt, votes int
	pending        [3][]int // for each seat, the attempts whose votes are on their way; 0 is a release
}

func (v *slowVoter) step(m *machine, rng *rand.Rand) {
	seat := rng.IntN(4)
	if seat == 3 {
		if len(v.pending[0])+len(v.pending[1])+len(v.pending[2]) < 2 {
			v.attempt, v.votes = v.attempt+1, 0
			for i := range v.pending {
				v.pending[i] = append(v.pending[i], 0, v.attempt)
			}
		}
		return
	}
	if len(v.pending[seat]) == 0 {
		return
	}
	attempt := v.pending[seat][0]
	v.pending[seat] = v.pending[seat][1:]
	if attempt == 0 && rng.IntN(30) > 0 {
		m.onSeat(seat+1, "delifeq k "+v.value)
	} else if attempt > 0 && m.onSeat(seat+1, "set k "+v.value+" nx px 9000000") == "OK" && attempt == v.attempt {
		v.votes++
	}
}

func TestRecordedVotesEndWithTheirSeats(t *testing.T) {
	m := newMachine(t, 5)
	for seat := range 5 {
		m.onSeat(seat+1, "set k me px 60000")
	}
	for seat := range 3 {
		m.onSeat(seat+1, "del k")
	}
	m.pass(2 * time.Second)
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch("redfence seats 3 clients-stopped")}})
	if restored(t, m.state).Hash() != m.state.Hash() {
		t.Error("the snapshot gives another state")
	}
}
