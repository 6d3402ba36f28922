package fsm

import (
	"fmt"
	"strings"
	"testing"
)

func TestFinalNeedsItsVersion(t *testing.T) {
	const command = "lock.release door a final"
	if got := newMachineOf(t, 0, 13).try(command); got.Str != errSyntax.Str {
		t.Errorf("an entry of version 13 got %s, want a syntax error", spelled(got))
	}
}

// TestFinalReleasesHaveTheirOwnLimit sends more final releases than both tables could hold, and restarts from a snapshot.
func TestFinalReleasesHaveTheirOwnLimit(t *testing.T) {
	m := newMachine(t, 0)
	m.do("lock.acquire door a 1000")
	m.do("lock.release door a")
	owner := func(i int) string { return fmt.Sprintf("%08d", i) + strings.Repeat("o", OwnerMax-8) }
	const last = ReleasesBytesMax / OwnerMax
	for i := range last + 1 {
		m.doArgs([]string{"lock.release", "door", owner(i), "final"})
	}
	m.state = restored(t, m.state)
	if m.do("lock.release door a").Int != 1 {
		t.Error("the plain release is forgotten")
	}
	if m.try("lock.acquire door "+owner(last)+" 1000").Str != errOwnerFinal.Str {
		t.Error("the newest final release is forgotten")
	}
	if m.try("lock.acquire door " + owner(0) + " 1000").IsError() {
		t.Error("the oldest final release is kept beyond the limit")
	}
}
