package rounds

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/schedule"
	"github.com/redfence/redfence/tests/seed"
)

// leader proposes entries to a state machine as a term does, with one batch for each command.
type leader struct {
	*Tracker
	*fsm.State
	t        *testing.T
	seats    int
	now      time.Time
	index    uint64
	producer uint64
	sequence uint64
	batches  []fsm.Batch
}

func newLeader(t *testing.T, seats int) *leader {
	l := &leader{State: fsm.New(), t: t, seats: seats, now: time.Unix(1, 0), index: 1}
	l.Tracker = New(l)
	l.SetMembership(fsm.Membership{Index: 1, Voters: []string{"n"}})
	l.apply(&fsm.Entry{Kind: fsm.Bootstrap, Bootstrap: fsm.BootstrapRecord{Cluster: "c", Seats: uint8(seats)}})
	l.producer = l.apply(&fsm.Entry{Kind: fsm.OpenProducer, Open: fsm.Open{Node: "n", Disk: "d", Epoch: 1}}).Producer
	return l
}

func (l *leader) Seats() int { return l.seats }

func (l *leader) apply(e *fsm.Entry) fsm.Result {
	l.index++
	e.Stamp.Term = 1
	res, err := l.Apply(l.index, 1, fsm.AppendEntry(nil, e))
	if err != nil {
		l.t.Fatal(err)
	}
	return res
}

// send adds a command of a client to the next entry.
func (l *leader) send(client string, seat int, args ...string) {
	l.now = l.now.Add(time.Microsecond)
	l.sendAt(l.now, client, fsm.Command{Space: uint8(seat), Args: args})
}

func (l *leader) sendAt(at time.Time, client string, c fsm.Command) {
	l.sequence++
	b := fsm.Batch{Producer: l.producer, Sequence: l.sequence, Clients: []fsm.Client{{Addr: client}}, Commands: []fsm.Command{c}}
	l.Add(&b, len(l.batches), at)
	l.batches = append(l.batches, b)
}

// commit proposes and applies the next entry, and returns the replies to its commands.
func (l *leader) commit() (replies []reply.Value) {
	e := &fsm.Entry{Kind: fsm.Batches, Batches: l.batches}
	var number uint64
	number, e.Promotions = l.Seal(l.batches, l.now)
	l.batches, l.now = nil, l.now.Add(time.Millisecond)
	l.Committed(number, l.now)
	for _, b := range l.apply(e).Batches {
		replies = append(replies, b.Answers[0].Value)
	}
	return replies
}

// waits returns true if the next entry would wait for the rest of a round.
func (l *leader) waits() bool {
	l.BeginWait()
	return l.LacksCommands()
}

// votes are the ways in which libraries ask a seat for the lock k. Each answers OK or 1 if it has got it.
var votes = map[string]func(value string) fsm.Command{
	"SET NX": func(v string) fsm.Command { return fsm.Command{Args: []string{"set", "k", v, "NX", "PX", "9000"}} },
	"SETNX":  func(v string) fsm.Command { return fsm.Command{Args: []string{"setnx", "k", v}} },
	"script": func(v string) fsm.Command {
		const script = "if redis.call('exists', unpack(KEYS)) > 0 then return 0 end redis.call('mset', KEYS[1], ARGV[1], KEYS[2], ARGV[1]) return 1"
		return fsm.Command{Args: []string{"eval", script, "2", "k", "j", v}}
	},
	"MULTI": func(v string) fsm.Command {
		return fsm.Command{Args: []string{"exec"}, Exec: &fsm.Exec{Commands: []fsm.Queued{{Args: []string{"setnx", "k", v}}}}}
	},
}

func isGranted(v reply.Value) bool {
	if len(v.Elems) > 0 {
		v = v.Elems[0]
	}
	return v.Str == "OK" || v.Int == 1
}

// race lets the votes of some clients arrive in a random order. It proposes at random, unless the entry lacks a favorite, and returns
// the most seats that a client has got.
func (l *leader) race(rng *rand.Rand, clients int, vote func(string) fsm.Command) int {
	won := make([]int, clients)
	var pending []int
	order := rng.Perm(clients * l.seats)
	for i, n := range order {
		client := n / l.seats
		c := vote(fmt.Sprint("v", client))
		c.Space = uint8(1 + n%l.seats)
		l.sendAt(l.now, fmt.Sprint(client), c)
		pending = append(pending, client)
		if i == len(order)-1 || rng.IntN(3) == 0 && !l.LacksFavorite() {
			for j, v := range l.commit() {
				if isGranted(v) {
					won[pending[j]]++
				}
			}
			pending = nil
		}
	}
	return slices.Max(won)
}

// TestRacesHaveAWinner: in whatever order the votes arrive, and wherever the entries end, one client gets a majority. That includes a
// name for which one seat has a stale vote.
func TestRacesHaveAWinner(t *testing.T) {
	drawn := seed.New(t, 0)
	for name, vote := range votes {
		for run := range uint64(400) {
			rng := rand.New(rand.NewPCG(drawn, run))
			l := newLeader(t, 3+2*rng.IntN(2))
			stale := l.seats == 3 && rng.IntN(2) == 0
			if stale {
				l.send("old", 1+rng.IntN(l.seats), "set", "k", "stale")
				l.commit()
			}
			if most := l.race(rng, 2+rng.IntN(6), vote); most <= l.seats/2 {
				t.Fatalf("%s, run %d, stale vote %v: the best client has %d of %d seats", name, run, stale, most, l.seats)
			}
		}
	}
}

// TestPromotionsKeepOrder checks which commands a favorite's vote on seat 2 passes. The favorite f has seat 1.
func TestPromotionsKeepOrder(t *testing.T) {
	for name, c := range map[string]struct {
		commands []string // each behind its connection
		holder   string
	}{
		"a rival":                        {[]string{"r set k r nx", "f set k f nx"}, "f"},
		"a rival and another key":        {[]string{"r set k r nx", "x del j", "f set k f nx"}, "f"},
		"a rival behind a release":       {[]string{"q set k q nx", "x del j k", "r set k r nx", "f set k f nx"}, "f"},
		"not a release":                  {[]string{"r set k r nx", "x del j k", "f set k f nx"}, "f"},
		"not another command on its key": {[]string{"r set k r nx", "x pexpire k 9000", "f set k f nx"}, "r"},
		"not its own connection":         {[]string{"r set k r nx", "f del j", "f set k f nx"}, "r"},
		"not a SET without NX":           {[]string{"r set k r", "f set k f nx"}, "r"},
	} {
		l := newLeader(t, 3)
		l.send("f", 1, "set", "k", "f", "nx")
		l.commit()
		for _, line := range c.commands {
			words := strings.Fields(line)
			l.send(words[0], 2, words[1:]...)
		}
		l.commit()
		l.send("x", 2, "get", "k")
		if got := l.commit()[0].Str; got != c.holder {
			t.Errorf("%s: seat 2 has %q, want %q", name, got, c.holder)
		}
	}
}

// TestPipelinedRaces: two hosts send their votes for several names on one connection a seat, and the seats read them in opposite orders.
func TestPipelinedRaces(t *testing.T) {
	l := newLeader(t, 3)
	for seat, hosts := range []string{"abc", "bca", "cab"} {
		for _, host := range strings.Split(hosts, "") {
			for _, name := range []string{"x", "y", "z"} {
				l.send(host, seat+1, "set", name, host, "nx")
			}
		}
	}
	l.commit()
	for seat := 1; seat <= 3; seat++ {
		l.send("reader", seat, "mget", "x", "y", "z")
		for _, v := range l.commit()[0].Elems {
			if v.Str != "a" {
				t.Errorf("seat %d has a vote for %q", seat, v.Str)
			}
		}
	}
}

// TestEqualVotesKeepTheirOrder: clients with the same value can't be told apart, and the first on each seat gets it.
func TestEqualVotesKeepTheirOrder(t *testing.T) {
	l := newLeader(t, 3)
	for seat := 1; seat <= 3; seat++ {
		for _, client := range []string{"a", "b", "c"} {
			l.send(client, seat, "setnx", "k", "1")
		}
	}
	for i, v := range l.commit() {
		if isGranted(v) != (i%3 == 0) {
			t.Errorf("vote %d is granted: %v", i, isGranted(v))
		}
	}
}

// TestFavoriteIsAwaitedOnce: a client that never asks the other seats delays one entry, and none while the name is held.
func TestFavoriteIsAwaitedOnce(t *testing.T) {
	l := newLeader(t, 3)
	l.send("f", 1, "setnx", "k", "f")
	l.commit()
	for _, c := range []struct {
		client string
		seat   int
		waits  bool
	}{{"r", 1, false}, {"r", 2, true}, {"q", 3, false}, {"p", 2, false}} {
		l.send(c.client, c.seat, "setnx", "k", c.client)
		if got := l.LacksFavorite(); got != c.waits {
			t.Errorf("%s on seat %d: the entry waits: %v", c.client, c.seat, got)
		}
		l.commit()
	}
}

// TestHabitsAreLearned: an entry waits for as many commands as the connection's last round had before its first reply.
func TestHabitsAreLearned(t *testing.T) {
	l := newLeader(t, 3)
	l.send("c", 1, "del", "first")
	if l.waits() {
		t.Error("an entry waits for an unknown client")
	}
	during := l.now
	l.commit()
	for seat := range uint8(2) {
		l.sendAt(during, "c", fsm.Command{Space: seat + 2, Args: []string{"del", "first"}})
	}
	l.commit()

	for seat, want := range []bool{true, true, false} {
		l.send("c", seat+1, "del", "at once")
		if l.waits() != want {
			t.Errorf("with %d of 3 commands the entry waits: %v", seat+1, !want)
		}
	}
	l.commit()

	l.send("c", 1, "del", "in turn")
	l.send("shared", fsm.SharedSpace, "del", "k")
	if l.waits() {
		t.Error("a command of the shared port waits for a round")
	}
	for seat := 2; seat <= 3; seat++ {
		l.commit()
		l.send("c", seat, "del", "in turn")
	}
	l.commit()
	l.send("c", 1, "del", "next")
	if l.waits() || l.LacksRound() {
		t.Error("an entry waits for a client that asks the seats in turn")
	}
}

// TestMemoryIsBounded: rounds that never get all seats are dropped, and a race keeps a limited number.
func TestMemoryIsBounded(t *testing.T) {
	l := newLeader(t, 3)
	for i := range 4 * schedule.RivalsMax {
		l.send("c", 1, "setnx", "k", fmt.Sprint(i))
		l.send("c", 1, "del", fmt.Sprint(i))
	}
	for _, r := range l.races {
		if len(r.rounds) > schedule.RivalsMax {
			t.Errorf("a race has %d rounds", len(r.rounds))
		}
	}
	l.commit()
	l.now = l.now.Add(2 * schedule.RoundKept)
	l.commit()
	if len(l.races) > 0 {
		t.Errorf("%d races are left", len(l.races))
	}
}
