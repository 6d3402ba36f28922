package fsm

import (
	"iter"
	"maps"
	"strings"
	"testing"
	"time"
)

var threeSeats = []Sender{
	{Space: 1, Name: "a", Addr: "10.0.0.1:1", Library: "lib"},
	{Space: 2, Name: "b", Addr: "10.0.0.1:2", Library: "lib"},
	{Space: 3, Name: "c", Addr: "10.0.0.1:3", Library: "lib"},
}

// pooled applies commands for some senders as one attempt of a round. The state then restarts from its snapshot.
func (m *machine) pooled(t Tag, senders []Sender, commands string) []Answer {
	b := m.batch(strings.Split(commands, "; ")...)
	for i := range b.Commands {
		own := t
		own.Number += uint64(i)
		b.Commands[i].Tag, b.Commands[i].Senders = &own, senders
	}
	answers := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers
	m.state = restored(m.tb, m.state)
	return answers
}

func (m *machine) expectPooled(t Tag, senders []Sender, commands, want string) {
	m.tb.Helper()
	var got []string
	for _, a := range m.pooled(t, senders, commands) {
		got = append(got, spelled(a.Value))
	}
	if text := strings.Join(got, "; "); text != want {
		m.tb.Fatalf("%s: got %s, want %s", commands, text, want)
	}
}

func TestPooledCommandRunsOnceForEachSender(t *testing.T) {
	m := newMachine(t, 3)
	m.expectPooled(m.newRound(1), threeSeats[1:2], "incr n", "[1]")
	round := m.newRound(1)
	m.expectPooled(round, threeSeats[:2], "incr n", "[1, 2]")
	m.expectPooled(m.resent(round), threeSeats[:2], "incr n; incr n", "[1, 2]; [2, 3]")
	m.expectPooled(m.newRound(1), threeSeats, "incr n", "[3, 4, 1]")
}

func TestPooledGrantHasItsSender(t *testing.T) {
	m := newMachine(t, 3)
	round, sender := m.newRound(1), []Sender{{Name: "worker-7", Addr: "10.0.0.1:1", Library: "lib/1"}}
	if a := m.pooled(round, sender, "set k v nx px 1000")[0]; a.Grant != 1_000_000 {
		t.Errorf("the grant is %d", a.Grant)
	}
	info := spelled(m.do("lock.info k"))
	for _, want := range []string{"worker-7", "10.0.0.1:1", "lib/1"} {
		if !strings.Contains(info, want) {
			t.Errorf("%s lacks %s", info, want)
		}
	}
	m.pass(600 * time.Millisecond)
	if a := m.pooled(m.resent(round), sender, "set k v nx px 1000")[0]; a.Grant != 400_000 {
		t.Errorf("the cached grant is %d", a.Grant)
	}
}

// TestPooledRoundStops: the command has a cost on the second seat only. Neither a resend nor a later entry continues the round.
func TestPooledRoundStops(t *testing.T) {
	for name, cost := range map[string]string{"endless": "while(true)do--[[]]end", "long reply": "return(('x'):rep(2000))"} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, 3)
			m.expectPooled(m.newRound(1), threeSeats[1:2], "incr n", "[1]")
			round := m.newRound(1)
			commands := "incr a; eval if(redis.call('incr','n')==2)then--[[]]" + cost + ";end;return(7) 0; incr b"
			m.expectPooled(round, threeSeats, commands, "[1, 1, 1]; [7]; []")
			m.expectPooled(m.resent(round), threeSeats, commands+"; incr c", "[1, 1, 1]; [7]; []; []")
			m.expectPooled(m.newRound(1), threeSeats, "incr n; incr b", "[2, 2, 1]; [1, 1, 1]")
			if m.state.used.overruns != 0 {
				t.Error("other commands were throttled")
			}
		})
	}
}

func TestPooledCommandWaitsForNoOther(t *testing.T) {
	m, one := newMachine(t, 0), []Sender{{}}
	ran := m.newRound(1)
	m.expectPooled(ran, one, "incr k", "[1]")
	m.deferScript("k")
	m.expectPooled(m.newRound(2), one, "incr a; incr k; incr b", "[1]; []; []")
	m.expectPooled(m.resent(ran), one, "incr k", "[1]")
}

// TestOriginIsShownOnlyByReads: replicas know different processes, so no entry's reply may have one.
func TestOriginIsShownOnlyByReads(t *testing.T) {
	m := newMachine(t, 3)
	m.pooled(m.newRound(1), []Sender{{Origin: "of-holder"}}, "hset k uuid:7 1; expire k 9")
	wait := m.batch("lock.acquire k next 5 wait 9")
	wait.Clients[0].Origin, wait.Commands[0].RequestID = "of-waiter", 1
	m.apply(&Entry{Kind: Batches, Batches: []Batch{wait}})
	m.state = restored(t, m.state)
	m.state.Origins = func(origin string) iter.Seq2[string, string] { return maps.All(map[string]string{"origin": origin}) }
	read := spelled(m.state.ReadCopy().Read(&Command{Args: []string{"lock.info", "k"}}, &Client{}, At{Now: m.now}).Value)
	logged := spelled(m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch("lock.info k")}}).Batches[0].Answers[0].Value)
	for _, want := range []string{"of-holder", "of-waiter", "uuid:7"} {
		if !strings.Contains(read, want) || strings.Contains(logged, want) {
			t.Errorf("want %s only in the first of\n%s\n%s", want, read, logged)
		}
	}
}
