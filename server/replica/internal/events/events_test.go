package events

import (
	"fmt"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// TestStreamWaitsForMissingEvents checks that a stream delivers the leader's events only if no earlier ones are missing.
func TestStreamWaitsForMissingEvents(t *testing.T) {
	var delivered, early, repeated string
	to := func(text *string) func([]fsm.Event) {
		return func(events []fsm.Event) {
			for _, e := range events {
				*text += e.Payload
			}
		}
	}
	s := NewStream(to(&delivered), to(&early), new(counters.Counters))
	s.Repeated = to(&repeated)
	event := func(p string) []fsm.Event { return []fsm.Event{{Kind: fsm.Published, Payload: p}} }
	s.Applied(1, nil)
	s.Applied(2, event("a"))
	s.ReceivedFromLeader(&wire.Events{Prev: 2, Index: 5, Events: event("b")}, false)
	s.ReceivedFromLeader(&wire.Events{Prev: 2, Index: 5, Events: event("b")}, false) // once more
	s.ReceivedFromLeader(&wire.Events{Prev: 6, Index: 7, Events: event("d")}, false) // 6 is missing
	s.ReceivedFromLeader(&wire.Events{Prev: 5, Index: 6, Events: event("c")}, true)  // without the wanted key events
	s.Applied(3, nil)
	s.Applied(5, event("b"))
	s.Applied(6, event("c"))
	s.Applied(7, event("d"))
	s.SkipTo(10)
	s.Applied(9, event("x"))
	s.Applied(11, event("e"))
	if delivered != "abcde" || early != "dc" || repeated != "bx" {
		t.Fatalf("delivered %q, early %q, repeated %q", delivered, early, repeated)
	}
}

type subscriber struct{ got []uint64 }

func (s *subscriber) Send(m wire.Message) { s.got = append(s.got, m.(*wire.Events).Index) }

// TestRecentEvents checks that a node that begins to listen gets the last events first, so that the next ones follow those
// that its own state machine has applied. It gets none from before a large entry.
func TestRecentEvents(t *testing.T) {
	for _, tt := range []struct {
		name  string
		sizes []int // of the entries 1, 2, ... before a node listens
		want  string
	}{
		{"none", nil, "[1]"},
		{"a few", []int{10, 10, 10}, "[1 2 3 4]"},
		{"many", make([]int, recentMax+5), fmt.Sprint([]int{6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22})},
		{"a large one", []int{10, entryMax + 1, 10}, "[3 4]"},
	} {
		var r Recent
		s := &subscriber{}
		send := func(index, size int) { r.Send(wire.Events{Prev: uint64(index - 1), Index: uint64(index)}, size) }
		for i, size := range tt.sizes {
			send(i+1, size)
		}
		r.SetListening(s, true)
		r.SetListening(s, true)
		send(len(tt.sizes)+1, 1)
		r.SetListening(s, false)
		send(1000, 1)
		if fmt.Sprint(s.got) != tt.want {
			t.Errorf("%s before: %v were sent, want %s", tt.name, s.got, tt.want)
		}
	}
}
