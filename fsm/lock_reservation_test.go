package fsm

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/reply"
)

// mapOf returns the fields of a reply that is a map.
func mapOf(v reply.Value) map[string]reply.Value {
	m := map[string]reply.Value{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		m[v.Elems[i].Str] = v.Elems[i+1]
	}
	return m
}

// TestReleaseOfAReservation: P6. An owner that releases its reservation gets the same reply when it asks again, and the lock is reserved for
// the next in the queue. A reservation has no token.
func TestReleaseOfAReservation(t *testing.T) {
	m := newMachine(t, 3)
	m.do("lock.acquire k holder 60000")
	for i, owner := range []string{"first", "second"} {
		m.number++
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{{
			Producer: m.origin, Sequence: m.number, Clients: []Client{{}},
			Commands: []Command{{Args: strings.Fields("lock.acquire k " + owner + " 60000 wait 60000"), RequestID: uint64(i + 1)}},
		}}})
	}
	reservedFor := func() (owner string, noToken, reserved bool) {
		t.Helper()
		info := mapOf(m.do("lock.info k"))
		holders := info["holders"].Elems
		if len(holders) != 1 {
			t.Fatalf("%d holders: %+v", len(holders), info)
		}
		h := mapOf(holders[0])
		return h["owner"].Str, h["token"].IsNull(), h["offered"].Int == 1
	}
	m.do("lock.release k holder")
	for _, owner := range []string{"first", "second"} {
		if who, noToken, reserved := reservedFor(); who != owner || !noToken || !reserved {
			t.Errorf("reserved for %q, no token: %v, offered: %v; want it reserved for %q", who, noToken, reserved, owner)
		}
		for range 3 {
			if got := m.do("lock.release k " + owner); got.Int != 1 {
				t.Errorf("release by %s, for which it is reserved: %+v", owner, got)
			}
		}
	}
	if got := m.do("lock.acquire k third 60000"); got.Elems == nil || got.Elems[0].Int != 2 {
		t.Errorf("nobody waits any more, and a third gets %+v", got)
	}
	if got := m.do("lock.release k second"); got.Int != 1 {
		t.Errorf("asked again later: %+v", got)
	}
	if got := m.do("lock.release k nobody"); got.Int != 0 {
		t.Errorf("release by somebody else: %+v", got)
	}
}
