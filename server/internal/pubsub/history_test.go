package pubsub

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
)

// The kept events of locks are bounded in number and bytes.
func TestLockHistoryIsBounded(t *testing.T) {
	var h lockHistory
	long := strings.Repeat("k", 1<<20)
	for i := range 3 * LockEventsKept {
		e := fsm.Event{Kind: fsm.LockChanged, Key: "k", Place: fsm.Place{Index: uint64(i), Number: 1}}
		if i%100 == 0 {
			e.Key = long
		}
		h.add(&e, 0)
		if h.count > LockEventsKept || h.bytes > lockEventBytesMax || cap(h.ring) > LockEventsKept {
			t.Fatalf("%d events and %d bytes are remembered, room for %d", h.count, h.bytes, cap(h.ring))
		}
		if newest := h.at(h.count - 1); h.last() != e.Place || newest.Key != e.Key {
			t.Fatalf("the newest is at %v, want %v", h.last(), e.Place)
		}
	}
}

// TestCompletedHistoryIsBounded checks that the clients that are added to a kept event count towards the bound.
func TestCompletedHistoryIsBounded(t *testing.T) {
	var h lockHistory
	holder := &fsm.Client{Name: strings.Repeat("n", 4<<10)}
	for i := range LockEventsKept {
		e := fsm.Event{Kind: fsm.LockChanged, Key: "k", Place: fsm.Place{Index: uint64(i), Number: 1}}
		h.add(&e, 0)
		e.Holder, e.By = holder, holder
		if !h.complete(&e) || h.complete(&e) || h.at(h.count-1).Holder != holder || h.at(h.count-1).By != holder {
			t.Fatalf("event %d is not completed exactly once", i)
		}
	}
	if 2*h.count*len(holder.Name) > lockEventBytesMax {
		t.Errorf("%d events are kept", h.count)
	}
}
