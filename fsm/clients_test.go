package fsm

import (
	"fmt"
	"testing"
)

// TestIdleClientsAreForgotten: P10. Clients without records are forgotten in the end, others aren't.
func TestIdleClientsAreForgotten(t *testing.T) {
	m := newMachine(t, 1)
	run := func(client, from, to int, args ...string) {
		m.number++
		b := Batch{Producer: m.origin, Sequence: m.number, Acked: m.number - 1}
		for i := from; i < to; i++ {
			b.Clients = append(b.Clients, Client{Name: fmt.Sprint(client + i)})
			own := append([]string{args[0], fmt.Sprint("lock:", i)}, args[1:]...)
			b.Commands = append(b.Commands, Command{Client: uint32(i - from), Args: own})
		}
		m.index++
		data := AppendEntry(nil, &Entry{Kind: Batches, Stamp: Stamp{Term: 1, Now: m.now}, Batches: []Batch{b}})
		if _, err := m.state.Apply(m.index, 1, data); err != nil {
			t.Fatal(err)
		}
	}
	const held, others = 100, 4 * idleClients
	run(0, 0, held, "set", "v")
	for i := range 10 {
		run((i+1)*others, held, others, "set", "v")
		run((i+1)*others, held, others, "del")
	}
	if n := len(m.state.clients.byClient); n > idleClients+held || m.state.clients.busy != held {
		t.Errorf("%d clients are remembered and %d counted, want at most %d and %d", n, m.state.clients.busy, idleClients+held, held)
	}
	run(0, 0, held, "del")
	if !m.state.IsEmpty() {
		t.Error("nothing is held, and the state isn't empty")
	}
}
