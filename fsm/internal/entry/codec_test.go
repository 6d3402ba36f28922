package entry

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

func text() *rapid.Generator[string] {
	return rapid.Custom(func(t *rapid.T) string { return string(rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, "bytes")) })
}

func TestEntryRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := &Entry{
			Kind:  Batches,
			Stamp: Stamp{Term: rapid.Uint64().Draw(t, "term"), Now: rapid.Int64().Draw(t, "now"), Wall: rapid.Int64().Draw(t, "wall")},
			Seed:  rapid.Uint64().Draw(t, "seed"), MemoryMax: rapid.Uint64().Draw(t, "memory"), Batches: []Batch{},
		}
		for range rapid.IntRange(0, 3).Draw(t, "batches") {
			b := Batch{AckedRequests: rapid.SliceOfN(rapid.Uint64(), 1, 3).Draw(t, "settled"), Producer: rapid.Uint64().Draw(t, "origin"), Sequence: rapid.Uint64().Draw(t, "number"), Clients: []Client{{}}, Commands: []Command{}}
			for range rapid.IntRange(0, 3).Draw(t, "commands") {
				args := rapid.SliceOfN(text(), 1, 5).Draw(t, "args")
				b.Commands = append(b.Commands, Command{
					Space: 1, DB: uint8(rapid.IntRange(0, 15).Draw(t, "db")), Args: args, RequestID: rapid.Uint64Max(300).Draw(t, "ticket"),
				})
			}
			e.Batches = append(e.Batches, b)
		}
		back, err := Decode(Append(nil, Version, e), new(Arena))
		if err != nil || !reflect.DeepEqual(back, e) {
			t.Fatalf("got %+v (%v), want %+v", back, err, e)
		}
	})
}
