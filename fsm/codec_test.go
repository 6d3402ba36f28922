package fsm

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/fsm/script"
)

// goldenEntries are entries of each kind; their bytes are in testdata, by the
// version of the format, and may never change: a log on
// somebody's disk holds such bytes.
var goldenEntries = map[string]*Entry{
	"checkpoint": {Kind: Batches, Stamp: Stamp{Term: 3, Now: 1_500_000, Wall: 1_796_000_000_000_000}, Batches: []Batch{}},
	"termstart":  {Kind: TermStart},
	"open": {
		Kind: OpenProducer, Stamp: Stamp{Term: 3, Now: 7},
		Open: Open{Node: "n1", Disk: "d-1", Epoch: 12},
	},
	"member": {
		Kind: RecordMember, Stamp: Stamp{Term: 1, Now: -1},
		Member: Member{
			Node: "n2", Disk: "d-2", Raft: "h2:7379", Client: "h2:6379", HTTP: "h2:8379", Version: "1.0.0",
			Seats: []string{"h2:6381", "h2:6382"}, Removed: true,
		},
	},
	"birth": {Kind: Bootstrap, Bootstrap: BootstrapRecord{Cluster: "c-1", Seats: 3, Tokens: 1 << 45}},
	"batch": {
		Kind: Batches, Stamp: Stamp{Term: 9, Now: 1 << 40, Wall: 1, Agreed: true}, Seed: 77, MemoryMax: 1 << 30, ScriptBudget: 3_000_000, Throttled: true,
		SharesBudget: true,
		Batches: []Batch{
			{Producer: 5, Sequence: 300, Acked: 299, Nonce: 1 << 63, Clients: []Client{{Name: "app", Addr: "10.0.0.1:999", Library: "go-redis/9", Node: "n1", User: "billing", Origin: "id app-1 unix"}}, Commands: []Command{
				{Space: 2, DB: 15, Args: []string{"set", "k\x00", "", "nx"}},
				{Args: []string{"exec"}, Exec: &Exec{
					Watched:  []Watched{{DB: 1, Key: "w", Version: 1 << 63}},
					Commands: []Queued{{DB: 2, Args: []string{"get", "k"}}},
				}},
			}},
			{Producer: 6, Sequence: 1, Cancel: true, Clients: []Client{}, Commands: []Command{}},
		},
		Promotions: []Promotion{{From: Position{Batch: 0, Command: 1}}},
	},
	"wait": {
		Kind: Batches, Stamp: Stamp{Term: 2, Now: 9}, Batches: []Batch{
			{Producer: 5, Sequence: 7, Acked: 6, AckedRequests: []uint64{3, 1 << 40}, Clients: []Client{{}}, Commands: []Command{
				{Args: []string{"blpop", "k", "0"}, RequestID: 300, Tag: &Tag{
					Stream: 1 << 63, Fence: 2, Lane: 3, Round: 4, Attempt: 5, Since: 6, Number: 7, Resent: true,
				}},
			}},
		},
	},
	"pooled": {
		Kind: Batches, Stamp: Stamp{Term: 2, Now: 9}, Batches: []Batch{
			{Producer: 5, Sequence: 7, Acked: 6, Clients: []Client{{}}, Commands: []Command{
				{Args: []string{"del", "k"}, Tag: &Tag{Lane: 3}, Senders: []Sender{{Space: 1, Name: "app", Addr: "10.0.0.1:999", Library: "go-redis/9", Origin: "id app-1 unix"}, {Space: 15}}},
			}},
		},
	},
	"losewaits": {Kind: LoseWaits, Stamp: Stamp{Term: 2, Now: 9}, Lost: 300},
}

// TestGoldenEntryBytes: the bytes of a published version may never change, and every version that was
// published is read.
func TestGoldenEntryBytes(t *testing.T) {
	for name, e := range goldenEntries {
		for version := max(EntryVersionMin, map[string]byte{"pooled": entry.PoolVersion}[name]); version <= EntryVersion; version++ {
			golden := goldenEntry(t, version, name, e)
			if got := hex.EncodeToString(AppendEntryAs(nil, version, e)); got != golden {
				t.Errorf("%s is now encoded in version %d as\n%s, the format says\n%s", name, version, got, golden)
			}
			data, err := hex.DecodeString(golden)
			if err != nil {
				t.Fatal(err)
			}
			want := *e
			if version < entry.FloorVersion {
				want.Bootstrap.Tokens = 0
			}
			if version < entry.AgreedVersion {
				want.Stamp.Agreed, want.ScriptBudget, want.Throttled = false, 0, false
			}
			want.SharesBudget = e.SharesBudget && version >= SharedBudgetVersion
			if version < entry.PromotionVersion {
				want.Promotions = nil
			}
			want.Batches = batchesIn(version, want.Batches)
			back, err := entry.Decode(data, new(entry.Arena))
			if err != nil || !reflect.DeepEqual(back, &want) {
				t.Errorf("%s of version %d decodes as %+v (%v), want %+v", name, version, back, err, want)
			}
		}
	}
}

// batchesIn returns batches as a version of entries has them.
func batchesIn(version byte, batches []Batch) []Batch {
	batches = slices.Clone(batches)
	for i := range batches {
		if version < entry.NonceVersion {
			batches[i].Nonce = 0
		}
		if version < entry.TagVersion {
			batches[i].Commands = slices.Clone(batches[i].Commands)
			for j := range batches[i].Commands {
				batches[i].Commands[j].Tag = nil
			}
		}
		batches[i].Clients = slices.Clone(batches[i].Clients)
		for j := range batches[i].Clients {
			c := &batches[i].Clients[j]
			if version < entry.UserVersion {
				c.User = ""
			}
			if version < entry.OriginVersion {
				c.Origin = ""
			}
		}
	}
	return batches
}

// goldenEntry returns the bytes of an entry in a version, in hexadecimal digits. With REWRITE set it
// writes those that the newest version lacks.
func goldenEntry(t *testing.T, version byte, name string, e *Entry) string {
	t.Helper()
	path := filepath.Join("testdata", "entries", fmt.Sprint("v", version), name+".hex")
	want, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) && os.Getenv("REWRITE") != "" && version == EntryVersion {
		want = []byte(hex.EncodeToString(AppendEntry(nil, e)) + "\n")
		err = errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, want, 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(want))
}

// TestFormatPage checks that docs/format.md and the descriptions of the layouts name the versions that are written.
func TestFormatPage(t *testing.T) {
	versions := fmt.Sprintf("snapshot (%d), feature level (%d), script engine (%d)", SnapshotVersion, featureLevel, script.Version)
	for path, want := range map[string]string{
		"../docs/format.md":     fmt.Sprintf("| %d | %d |", EntryVersion, featureLevel),
		"internal/entry/doc.go": fmt.Sprintf("version       byte  %d\n", EntryVersion),
		"snapshot_format.go":    versions,
	} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), want) {
			t.Errorf("%s does not say %q", path, want)
		}
	}
}

func TestForeignEntryStopsTheNode(t *testing.T) {
	data := AppendEntry(nil, goldenEntries["batch"])
	newer := bytes.Clone(data)
	newer[0] = EntryVersion + 1
	older := bytes.Clone(data)
	older[0] = EntryVersionMin - 1
	unknown := bytes.Clone(data)
	unknown[1] = 200
	for name, b := range map[string][]byte{"newer": newer, "older": older, "of an unknown kind": unknown} {
		var v *VersionError
		s := New()
		if _, err := s.Apply(1, 1, b); !errors.As(err, &v) {
			t.Errorf("%s: got error %v, want a VersionError", name, err)
		}
		if s.Applied() != 0 {
			t.Errorf("%s: the entry counts as applied", name)
		}
	}
	for cut := range len(data) {
		if _, err := New().Apply(1, 1, data[:cut]); err == nil {
			t.Fatalf("an entry cut to %d of %d bytes was applied", cut, len(data))
		}
	}
}

func FuzzEntry(f *testing.F) {
	for _, e := range goldenEntries {
		f.Add(AppendEntry(nil, e))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		e, err := entry.Decode(data, new(entry.Arena))
		if err != nil {
			return
		}
		again := AppendEntry(nil, e)
		back, err := entry.Decode(again, new(entry.Arena))
		if err != nil || !reflect.DeepEqual(back, e) {
			t.Fatalf("decoded %+v, and its encoding decodes as %+v (%v)", e, back, err)
		}
		a, b := New(), New()
		ra, erra := a.Apply(1, e.Stamp.Term, data)
		rb, errb := b.Apply(1, e.Stamp.Term, data)
		if (erra == nil) != (errb == nil) || !reflect.DeepEqual(ra, rb) || a.Hash() != b.Hash() {
			t.Fatal("two machines differ after the same entry")
		}
	})
}
