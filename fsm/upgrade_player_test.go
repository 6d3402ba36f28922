package fsm

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/internal/testenv"
)

// version is a release that users have, with the newest version of the entries that its nodes apply.
type version struct {
	commit  string
	entries byte
}

// firstReleased is the oldest release from which a cluster can be upgraded. earlier has it, the last version with entry format 7, and
// the later releases.
var (
	firstReleased = version{"cf53a89", EntryVersionMin}
	earlier       = []version{
		firstReleased, {"3f1e7a5", 7}, {"3b3ef40", 8}, {"e061b41", 12}, {"fadba25e", 13}, {"c6669693", 14}, {"584f7691", 17},
		{"50dfbe5e", 18}, {"b8f519dd", 19},
	}
)

// player is the state machine of a release. It runs in a process of its own.
type player struct {
	in      *gob.Encoder
	out     *gob.Decoder
	restore int // after how many entries each it goes on from its snapshot, 0 for never
}

// startPlayer builds testdata/player with the package fsm of a release and starts it.
func startPlayer(t *testing.T, commit string) *player {
	t.Helper()
	source := testenv.Source(t, commit)
	program, err := filepath.Abs("testdata/player/main.go")
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(t.TempDir(), "player")
	build := exec.Command("go", "build", "-C", source, "-o", binary, program)
	build.Env = append(os.Environ(), "GOWORK=off")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	run := exec.Command(binary)
	run.Stderr = os.Stderr
	in, err1 := run.StdinPipe()
	out, err2 := run.StdoutPipe()
	if err := errors.Join(err1, err2, run.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		if err := run.Wait(); err != nil {
			t.Error(err)
		}
	})
	return &player{gob.NewEncoder(in), gob.NewDecoder(out), 25}
}

// play returns the snapshot that the release has after the entries.
func (p *player) play(t *testing.T, entries []logged) []byte {
	t.Helper()
	type entry struct {
		Index, Term uint64
		Data        []byte
	}
	history := struct {
		Restore int
		Entries []entry
	}{p.restore, make([]entry, len(entries))}
	for i, l := range entries {
		history.Entries[i] = entry{l.index, l.term, l.data}
	}
	var snapshot []byte
	if err := errors.Join(p.in.Encode(history), p.out.Decode(&snapshot)); err != nil {
		t.Fatal(err)
	}
	return snapshot
}

// compare fails the test if the release comes to another state than m, and names the first entry that does it.
func (p *player) compare(t *testing.T, m *machine) {
	t.Helper()
	if bytes.Equal(p.play(t, m.log), snapshotOf(t, m.state)) {
		return
	}
	for n := range m.log {
		part := &machine{tb: t, log: m.log[:n+1]}
		state, was := part.replay(), p.play(t, part.log)
		if bytes.Equal(was, snapshotOf(t, state)) {
			continue
		}
		e, err := entry.Decode(m.log[n].data, new(entry.Arena))
		if err != nil {
			t.Fatal(err)
		}
		old, err := Restore(bytes.NewReader(was))
		if err != nil {
			t.Fatal(err)
		}
		t.Fatalf("entry %d of %d gives another state: %.3000s\nonly the release has\n%s\nonly this version has\n%s",
			n+1, len(m.log), fmt.Sprintf("%+v", *e), without(described(old), described(state)), without(described(state), described(old)))
	}
	t.Fatal("the states differ, but not if the entries are applied anew")
}

func snapshotOf(t *testing.T, s *State) []byte {
	t.Helper()
	var b bytes.Buffer
	if _, err := s.Snapshot().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// described returns what there is in a state, line by line.
func described(s *State) []string {
	lines := strings.Split((&trace{m: &machine{state: s}}).keys(), "\n")
	lines = append(lines, fmt.Sprintf("clock %+v, token %d, version %d, %d scripts", s.clock, s.tokens, s.version, s.scripts.Len()))
	for _, o := range s.producersByID {
		for i, k := range o.cached {
			for _, a := range k.answers {
				lines = append(lines, fmt.Sprintf("reply in batch %d: %s, grant %d, cost %d", int(o.lastNumber)-len(o.cached)+i+1, spelled(a.Value), a.Grant, a.Cost))
			}
		}
		o.woken.Scan(func(ticket uint64, a Answer) bool {
			lines = append(lines, fmt.Sprintf("reply to ticket %d: %s", ticket, spelled(a.Value)))
			return true
		})
	}
	return lines
}

// without returns the lines that others don't have.
func without(lines, others []string) string {
	var out strings.Builder
	for _, line := range lines {
		if !slices.Contains(others, line) {
			fmt.Fprintf(&out, "  %.1000s\n", line)
		}
	}
	return out.String()
}
