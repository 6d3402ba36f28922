package fsm

import (
	"strconv"
	"testing"
)

// deferScript applies an entry that defers a script with some keys, and returns the answer to another client's DEL k behind it.
func (m *machine) deferScript(keys ...string) *Answer {
	b := m.batch("eval", "del k")
	b.Commands[0].Args = append([]string{"eval", "while true do end", strconv.Itoa(len(keys))}, keys...)
	b.Clients, b.Commands[1].Client = append(b.Clients, Client{}), 1
	answers := m.apply(&Entry{Kind: Batches, Throttled: true, Batches: []Batch{b}}).Batches[0].Answers
	if !Deferred(&answers[0]) {
		m.tb.Fatalf("the script was not deferred: %v", answers[0])
	}
	return &answers[1]
}

// TestCommandsFollowADeferredOne checks the order of a key within a batch, and across entries and snapshots (promise 6).
func TestCommandsFollowADeferredOne(t *testing.T) {
	del := func(keys ...string) Command { return Command{Args: append([]string{"del"}, keys...)} }
	for name, c := range map[string]struct {
		cmds        []Command // each in an entry of its own; the last one is checked
		knows, want bool
	}{
		"same key":       {cmds: []Command{del("k")}, want: true},
		"on a seat":      {cmds: []Command{{Space: 1, Args: del("k").Args}}, want: true},
		"in MULTI":       {cmds: []Command{{Args: []string{"exec"}, Exec: &Exec{Commands: []Queued{{Args: del("k").Args}}}}}, want: true},
		"watched":        {cmds: []Command{{Args: []string{"exec"}, Exec: &Exec{Watched: []Watched{{Key: "k"}}}}}, want: true},
		"in a chain":     {cmds: []Command{del("j", "k"), del("j")}, want: true},
		"other key":      {cmds: []Command{del("j")}},
		"other database": {cmds: []Command{{DB: 1, Args: del("k").Args}}},
		"acknowledged":   {cmds: []Command{del("k")}, knows: true},
	} {
		for version, ordered := range map[byte]bool{OrderedDeferralsVersion - 1: false, EntryVersion: true} {
			m := newMachineOf(t, 3, version)
			last := m.deferScript("k")
			if Deferred(last) != ordered {
				t.Fatalf("version %d: the command of the same batch got %v", version, last)
			}
			for _, cmd := range c.cmds {
				m.state = restored(t, m.state)
				b := m.batch()
				b.Commands = []Command{cmd}
				if c.knows {
					b.Acked = b.Sequence - 1
				}
				last = &m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers[0]
			}
			if Deferred(last) != (c.want && ordered) {
				t.Errorf("%s, version %d: got %v", name, version, last)
			}
		}
	}
}

// TestDeferredKeysAreBounded: promise 10.
func TestDeferredKeysAreBounded(t *testing.T) {
	m, keys := newMachine(t, 0), make([]string, deferredKeysMax+1)
	for i := range keys {
		keys[i] = strconv.Itoa(i)
	}
	m.deferScript(keys...)
	p, b := m.state.producersByID[m.origin], m.batch()
	before := len(p.deferred)
	b.Acked = b.Sequence - 1
	m.apply(&Entry{Kind: Batches, Batches: []Batch{b}})
	if before != deferredKeysMax || len(p.deferred) != 0 {
		t.Errorf("%d keys are kept, and %d after the acknowledgement", before, len(p.deferred))
	}
}
