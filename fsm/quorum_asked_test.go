package fsm

import (
	"slices"
	"testing"
)

// TestQuorumAsked: only a lock that is refused by its own value, taken through the
// same port of another node, is one of a client that takes nodes for masters.
func TestQuorumAsked(t *testing.T) {
	m := newMachine(t, 3)
	ask := func(space uint8, node string, args ...string) []Event {
		m.number++
		res := m.apply(&Entry{Kind: Batches, Batches: []Batch{{
			Producer: m.origin, Sequence: m.number, Clients: []Client{{Name: "worker", Addr: "192.0.2.1:4711", Node: node}},
			Commands: []Command{{Space: space, Args: args}},
		}}})
		asked := slices.DeleteFunc(res.Events, func(e Event) bool { return e.Kind == LockChanged })
		for i := range asked {
			if asked[i].Place.Index == 0 {
				t.Errorf("nobody knows when this was: %+v", asked[i])
			}
			asked[i].Place = Place{}
		}
		return asked
	}
	none := func(what string, events []Event) {
		t.Helper()
		if len(events) > 0 {
			t.Errorf("%s: %+v", what, events)
		}
	}
	lock := []string{"set", "k", "v", "nx", "px", "1000"}
	lookFirst := []string{"eval", "if redis.call('exists',KEYS[1]) == 1 then return 0 end return redis.call('set',KEYS[1],ARGV[1])", "1", "k", "v"}
	none("a grant", ask(SharedSpace, "n1", lock...))
	none("asked again at the same node", ask(SharedSpace, "n1", lock...))
	none("another value", ask(SharedSpace, "n2", "set", "k", "w", "nx", "px", "1000"))
	want := Event{Kind: QuorumAsked, Name: "worker 192.0.2.1", Key: "k", Payload: "n2"}
	for _, args := range [][]string{lock, {"setnx", "k", "v"}, {"eval", "return redis.call('set',KEYS[1],ARGV[1],'nx')", "1", "k", "v"}, lookFirst} {
		if got := ask(SharedSpace, "n2", args...); len(got) != 1 || got[0] != want {
			t.Errorf("%q at another node: %+v", args, got)
		}
	}
	none("a seat", ask(1, "n2", lock...))
	m.do("del k")
	none("a vote", ask(1, "n1", lock...))
	none("the shared port behind a vote", ask(SharedSpace, "n2", lock...))
	none("an extension by a script that looks first", ask(1, "n2", "eval",
		"if redis.call('exists',KEYS[1]) == 0 or redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('set',KEYS[1],ARGV[1]) end", "1", "k", "v"))
	none("another seat", ask(2, "n2", lock...))
	want.Space = 1
	for _, args := range [][]string{lock, lookFirst} {
		if got := ask(1, "n2", args...); len(got) != 1 || got[0] != want {
			t.Errorf("%q at the same seat of another node: %+v", args, got)
		}
	}
}

// TestProxyMoveIsNoQuorumAsked: a library retries with its value after its proxy has moved. Another proxy is another master, though.
func TestProxyMoveIsNoQuorumAsked(t *testing.T) {
	for _, args := range [][]string{
		{"set", "k", "v", "nx"},
		{"eval", "if redis.call('exists',KEYS[1]) == 1 then return 0 end return redis.call('set',KEYS[1],ARGV[1])", "1", "k", "v"},
	} {
		for _, senders := range [][]Sender{nil, {{Addr: "192.0.2.1:4712"}}} {
			m := newMachine(t, 3)
			isAsked := func(node, addr string, senders []Sender) bool {
				m.number++
				tag := m.newRound(m.number)
				res := m.apply(&Entry{Kind: Batches, Batches: []Batch{{
					Producer: m.origin, Sequence: m.number, Clients: []Client{{Addr: addr, Node: node}},
					Commands: []Command{{Args: args, Tag: &tag, Senders: senders}},
				}}})
				return slices.ContainsFunc(res.Events, func(e Event) bool { return e.Kind == QuorumAsked })
			}
			if isAsked("n1", "192.0.2.1:4711", senders) || isAsked("n2", "192.0.2.1:4713", senders) {
				t.Errorf("%q from %v: a move is reported", args, senders)
			}
			if !isAsked("n3", "192.0.2.2:4711", nil) {
				t.Errorf("%q: a proxy on another host is not reported", args)
			}
		}
	}
}
