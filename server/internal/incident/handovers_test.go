package incident

import (
	"fmt"
	"strings"
	"testing"
)

// nextHolders describes the records of the lock k that name a next holder.
func (w *world) nextHolders() string {
	var lines []string
	for _, x := range w.history(lockK).Incidents {
		if x.Next != nil && x.NextToken > x.Token {
			lines = append(lines, fmt.Sprint(x.Next.Name, " ", x.NextAfter, " after ", x.Holder.Name))
		}
	}
	return strings.Join(lines, "; ")
}

func TestExpiryNamesTheNextHolder(t *testing.T) {
	for steps, want := range map[string]string{
		expired + "b set j B":            "",
		takenOver + "b del k; c set k C": "b 1s after a",
		onSeats + "9s; c set k C":        "b 1s after a; c 2s after b",
		"a nxlock k 1; 2s; b nxlock k 1": "b 1s after a",
		"a hlock k A; 2s; b hlock k A":   "b 1s after a",

		"a lock.acquire k A 1000 shared; 2s; b lock.acquire k B 9 shared; b lock.release k B; c set k C": "c 1s after a",
	} {
		w := newWorld(t, Config{})
		w.play(steps)
		if w.nextHolders() != want {
			t.Errorf("%s: got %q, want %q", steps, w.nextHolders(), want)
		}
	}
}

func TestNextHolderAfterACrash(t *testing.T) {
	w := newWorld(t, Config{Dir: t.TempDir()})
	w.play(expired + "1s")
	w.save()
	w.play("b set k B")
	w.restart(0)
	w.save()
	w.restart(len(w.entries))
	if w.nextHolders() != "b 1s after a" {
		t.Errorf("got %q", w.nextHolders())
	}
}

func TestNextHolderInAGap(t *testing.T) {
	w := newWorld(t, Config{})
	both := []*Recorder{w.nodes[0], New(Config{})}
	w.nodes = both
	w.play(expired + "1s")
	w.nodes = both[1:]
	w.play("b set k B; b del k")
	w.nodes = both
	w.play("c set k C")
	if w.nextHolders() != "b 1s after a" {
		t.Errorf("got %q", w.nextHolders())
	}
}

func TestHandoverRing(t *testing.T) {
	var table handovers
	expect := func(id uint64, want int) {
		t.Helper()
		got := 0
		table.remove(id, func(*handover) bool { got++; return true })
		if got != want {
			t.Fatalf("name %d has %d handovers, want %d", id, got, want)
		}
	}
	const names, stride = 3 * RecordsMax, 8 // the stride makes names share chains
	for i := range uint64(names) {
		table.add(handover{id: i * stride})
	}
	for i := range uint64(names) {
		if i >= names-RecordsMax {
			expect(i*stride, 1)
		}
		expect(i*stride, 0)
	}
	if n := testing.AllocsPerRun(2*chainMax, func() { table.add(handover{id: 1}) }); n != 0 {
		t.Errorf("%v allocations for an expiry", n)
	}
	expect(1, chainMax)
	expect(1, 0)
}
