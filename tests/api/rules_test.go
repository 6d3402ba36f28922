package api_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// source is a module: the declarations of each file.
type source map[string]string

func (s source) load(t *testing.T) api {
	t.Helper()
	dir := t.TempDir()
	put := func(name, text string) {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	put("go.mod", "module "+module+"\ngo 1.26\n")
	for name, text := range s {
		put(name, "package "+filepath.Base(filepath.Dir(name))+"\n"+text)
	}
	return load(t, dir)
}

// TestRules checks each rule of breaks on a small module, through the stored form of a release.
func TestRules(t *testing.T) {
	old := source{
		"a/a.go": `func Kept() {}; func Removed() {}; func Retyped(int) {}; const EntryVersion, NodeVersion, Code = 3, 3, 1
			type Version byte; const Oldest, Latest Version = 1, 2
			type Moved struct{ Kept, Removed int }; func (*Moved) Next() *Moved { return nil }; func (*Moved) Gone() {}
			func Use(*Moved) {}; func Swap(*Moved) {}; type Kind int
			type State int; const Same, Shifted State = 1, 2; type Bare struct{}; func (Bare) M() {}`,
		"a/limits.go":       `const RaisedMax, LoweredMax, RaisedMin, MinTTL, DefaultTTL = 2, 2, 2, 2, 2; const First Kind = 1`,
		"gone/gone.go":      `func F() {}`,
		"a/internal/b/b.go": `func Private() {}`,
		"tests/c/c.go":      `func Helper() {}`,
	}
	current := source{
		"a/a.go": `import "` + module + `/a/internal/b"
			func Kept() {}; func Added() {}; func Retyped(string) {}; const EntryVersion, NodeVersion, Code = 4, 2, 2
			type Version byte; const Oldest, Latest Version = 2, 3
			type Moved = b.Renamed; func Use(*b.Renamed) {}; func Swap(*b.Other) {}; type Kind int
			type State = b.Standing; const Same, Shifted State = 1, 3; type Bare = struct{}`,
		"a/limits.go": `const RaisedMax, LoweredMax, RaisedMin, MinTTL, DefaultTTL = 3, 1, 3, 3, 3; const First Kind = 2`,
		"a/internal/b/b.go": `type Renamed struct{ Kept int }; func (*Renamed) Next() *Renamed { return nil }; type Other struct{}
			type Standing int`,
	}
	file := filepath.Join(t.TempDir(), "release.zip")
	write(t, file, old.load(t))
	var got []string
	for _, c := range breaks(read(t, file), current.load(t)) {
		got = append(got, c.name)
	}
	slices.Sort(got)
	want := []string{
		"a.(*Moved).Gone", "a.Bare", "a.Code", "a.DefaultTTL", "a.First", "a.LoweredMax", "a.MinTTL", "a.Moved.Removed", "a.NodeVersion",
		"a.Oldest", "a.RaisedMin", "a.Removed", "a.Retyped", "a.Shifted", "a.Swap", "gone",
	}
	if !slices.Equal(got, want) {
		t.Errorf("breaks:\n got %q\nwant %q", got, want)
	}
}
