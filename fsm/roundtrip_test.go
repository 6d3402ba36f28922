package fsm

import (
	"bytes"
	"flag"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/tests/seed"
)

var roundTripCommands = flag.Int("commands", 60_000, "how many commands TestSnapshotChangesNothing runs without -short")

// TestSnapshotChangesNothing: P1, P8. At each entry version, and across upgrades, a replica that restarts from its snapshots has the hash
// of one that never restarts, and gives the same replies.
func TestSnapshotChangesNothing(t *testing.T) {
	smallBudget(t)
	commands, given := *roundTripCommands, uint64(0)
	if testing.Short() {
		commands, given = 15_000, 1
	}
	rng := rand.New(rand.NewPCG(seed.New(t, given), 0))
	changed, traced := changedCommands(t), tracedCommands(t)
	r := &roundTrip{t: t, succeeded: map[string]int{}}
	for n := 0; r.commands < commands; n++ {
		r.upgrade = &upgrade{rng: rng, seats: 3 * (rng.IntN(3) / 2), changed: changed, traced: traced[rng.IntN(len(traced))]}
		r.run(byte(EntryVersionMin + n%(EntryVersion-EntryVersionMin+1)))
	}
	succeeded := 0
	for _, s := range Table() {
		succeeded += r.succeeded[s.Name]
		if mayWrite(s) && r.succeeded[s.Name] == 0 {
			t.Errorf("%s never succeeded: it needs a better generator", s.Name)
		}
	}
	t.Logf("%d commands, %d of them without an error, and %d restarts", r.commands, succeeded, r.restarts)
}

// roundTrip applies random entries to a state and to its twin, which restarts from its snapshot now and then.
type roundTrip struct {
	*upgrade
	t                  *testing.T
	twin               *State
	commands, restarts int
	succeeded          map[string]int // by the name of the command
}

// run plays one history, which begins at an entry version.
func (r *roundTrip) run(version byte) {
	r.machine = newMachineOf(r.t, uint8(r.seats), version)
	r.generator = newGenerator(r.machine, r.rng)
	if r.rng.IntN(8) == 0 {
		r.memoryMax = 1000 + r.rng.Uint64N(8000)
	}
	r.twin = restored(r.t, r.state)
	for range 100 {
		if r.rng.IntN(200) == 0 {
			r.version += byte(r.rng.IntN(int(EntryVersion-r.version) + 1))
		}
		r.follow(r.step())
		if r.rng.IntN(10) == 0 {
			r.restart()
		}
	}
	r.restart()
}

// follow applies the last entry to the twin, and compares the results.
func (r *roundTrip) follow(want Result) {
	l := r.log[len(r.log)-1]
	got, err := r.twin.Apply(l.index, l.term, l.data)
	if err != nil {
		r.t.Fatal(err)
	}
	e, _ := entry.Decode(l.data, new(entry.Arena)) // Apply has decoded it
	if len(want.Faults) > 0 {
		r.t.Fatalf("version %d: %q in %+v", r.version, want.Faults, e.Batches)
	}
	if a, b := resultLines(&want), resultLines(&got); !slices.Equal(a, b) {
		r.t.Fatalf("version %d: %+v\nwithout a restart:\n%safter one:\n%s", r.version, e.Batches, without(a, b), without(b, a))
	}
	if len(want.Batches) == 0 || r.repeated {
		return
	}
	for i, a := range want.Batches[0].Answers {
		r.commands++
		v, _ := Unseal(a.Value)
		if spec := rowOf(e.Batches[0].Commands[i].Args); spec != nil && !v.IsError() {
			r.succeeded[spec.Name]++
		}
	}
}

// resultLines returns the parts of a result that must be equal on all replicas.
func resultLines(res *Result) []string {
	answer := func(a Answer) string {
		b := reply.Append(nil, a.Value)
		return fmt.Sprintf("%.200q (CRC %x), grant %d, cost %d", b, crc32.ChecksumIEEE(b), a.Grant, a.Cost)
	}
	lines := []string{fmt.Sprintf("%d steps, producer %d, faults %q", res.Steps, res.Producer, res.Faults)}
	for _, b := range res.Batches {
		lines = append(lines, fmt.Sprintf("batch %d: status %d, nonce %d", b.Sequence, b.Status, b.Nonce))
		for i, a := range b.Answers {
			lines = append(lines, fmt.Sprintf("reply %d: %s", i, answer(a)))
		}
	}
	for _, w := range res.Woken {
		lines = append(lines, fmt.Sprintf("request %d: %s", w.RequestID, answer(w.Answer)))
	}
	for _, e := range res.Events {
		holder, by := e.Holder, e.By
		e.Holder, e.By = nil, nil
		lines = append(lines, fmt.Sprintf("event %+v of %v by %v", e, holder, by))
	}
	return lines
}

// restart replaces the twin with the state in its snapshot, and compares that with the original.
func (r *roundTrip) restart() {
	r.restarts++
	data := snapshotOf(r.t, r.twin)
	var err error
	r.twin, err = Restore(bytes.NewReader(data))
	if err != nil {
		r.t.Fatalf("version %d: %v", r.version, err)
	}
	if err := CheckSnapshot(bytes.NewReader(data)); err != nil {
		r.t.Fatalf("version %d: a backup would be rejected: %v", r.version, err)
	}
	a, b := derived(r.state), derived(r.twin)
	if r.twin.Hash() != r.state.Hash() || !slices.Equal(a, b) {
		a, b = append(a, described(r.state)...), append(b, described(r.twin)...)
		r.t.Fatalf("version %d: the states differ\nwithout a restart:\n%safter one:\n%s", r.version, without(a, b), without(b, a))
	}
}

// derived returns the values that Restore computes. Replies show them only at a limit, or outside of the state machine.
func derived(s *State) []string {
	deadline, due := s.NextDeadline()
	lines := []string{fmt.Sprintf("memory %d, empty %v, deadline %d %v, bytes of scripts %d, of waiters %d, of releases %d, of users %d",
		s.Memory(), s.IsEmpty(), deadline, due, s.scripts.Bytes(), s.waiters.bytes, s.released.size, s.users.Size())}
	for _, u := range s.users.All() {
		line := fmt.Appendf(nil, "user %q: %q, %d patterns, unrestricted %v, commands ", u.Name, u, u.Patterns(), u.Unrestricted())
		for _, spec := range checkedCommands() {
			reason, _ := command.PermitsIn(EntryVersion, spec, u, append(strings.Split(spec.Name, "|"), "a", "1", "", "lock"))
			line = append(line, '0'+byte(reason))
		}
		lines = append(lines, string(line))
	}
	return lines
}

// checkedCommands returns the commands for which a node checks permissions.
var checkedCommands = sync.OnceValue(func() []*Spec {
	return slices.DeleteFunc(Table(), func(s *Spec) bool { return s.Where == Absent || s.Name[0] == '_' || byName[s.Name].subcommands != nil })
})
