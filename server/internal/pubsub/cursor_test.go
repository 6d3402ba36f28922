package pubsub

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
)

// TestBacklogKeepsTheLastMessages checks that each cursor gets all messages behind it, or a refusal.
func TestBacklogKeepsTheLastMessages(t *testing.T) {
	const kept = 8
	var l backlog
	payload := strings.Repeat("x", backlogBytesMax/kept-EntryOverhead)
	for last := uint64(1); last < 10*kept; last++ {
		l.add(published{payload: payload, place: fsm.Place{Index: last, Number: 1}})
		for seen := uint64(1); seen <= last+1; seen++ {
			got, ok := l.from(cursor{fsm.Place{Index: seen, Number: 1}, 1})
			if ok != (seen <= last && seen+kept > last) || ok && (uint64(len(got)) != last-seen+1 || got[0].place.Index != seen) {
				t.Fatalf("from %d of %d: %d messages, %v", seen, last, len(got), ok)
			}
		}
	}
	if len(l.messages) > 2*kept+1 {
		t.Errorf("%d slots for %d messages", len(l.messages), kept)
	}
}
