package api_test

import (
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// userPackages may get new names. All other packages are importable only for compatibility.
var userPackages = []string{"client", "client/fence", "server/redfencetest", "server/node"}

// additionsFile lists the unreleased names of the other packages. Each paragraph is a reason, in lines that begin with #, and its names.
const additionsFile = "additions.txt"

// TestAdditions refuses new exported names in the server's implementation, since a release would freeze them.
func TestAdditions(t *testing.T) {
	list, err := os.ReadFile(additionsFile)
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob("testdata/*.zip") // TestReleases checks them
	var releases []api
	for _, file := range files {
		releases = append(releases, read(t, file))
	}
	unlisted, stale := additions(releases, load(t, "../.."), string(list))
	for _, name := range unlisted {
		t.Errorf("%s is new: unexport it, move it to an internal package, or list it below a reason in tests/api/%s", name, additionsFile)
	}
	for _, name := range stale {
		t.Errorf("%s is released, gone or listed twice: remove it from tests/api/%s", name, additionsFile)
	}
}

// additions returns the new names of current for which list has no reason, and the names in list that aren't new.
func additions(releases []api, current api, list string) (unlisted, stale []string) {
	added := current.frozenNames()
	maps.DeleteFunc(added, func(_ string, own bool) bool { return !own })
	for _, release := range releases {
		for name := range release.frozenNames() {
			delete(added, name)
		}
	}
	hasReason := false
	for line := range strings.Lines(list) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			hasReason = len(line) > 1
		} else if !added[line] {
			stale = append(stale, line)
		} else if hasReason {
			delete(added, line)
		}
	}
	return slices.Sorted(maps.Keys(added)), stale
}

// frozenNames returns the exported names outside userPackages, such as "fsm.Batch" and "fsm.Batch.Producer". The value is false for a
// field or method of a dependency, which an upgrade may add.
func (a api) frozenNames() map[string]bool {
	names := map[string]bool{}
	for _, path := range a.importable() {
		short, scope := strings.TrimPrefix(path, module+"/"), a.packages[path].Scope()
		for _, name := range scope.Names() {
			object := scope.Lookup(name)
			if !object.Exported() || slices.Contains(userPackages, short) {
				continue
			}
			names[short+"."+name] = true
			if _, isType := object.(*types.TypeName); !isType {
				continue
			}
			for _, m := range members(object.Type(), map[types.Type]bool{}) {
				if key := short + "." + name + "." + m.Name(); m.Exported() {
					names[key] = names[key] || m.Pkg() != nil && strings.HasPrefix(m.Pkg().Path(), module)
				}
			}
		}
	}
	return names
}

// members returns the methods and fields of a type, through aliases and embedded fields.
func members(t types.Type, seen map[types.Type]bool) (found []types.Object) {
	if t = types.Unalias(t); seen[t] {
		return nil
	}
	seen[t] = true
	switch t := t.(type) {
	case *types.Pointer:
		return members(t.Elem(), seen)
	case *types.Named:
		found = members(t.Underlying(), seen)
		for method := range t.Methods() {
			found = append(found, method)
		}
	case *types.Interface:
		for method := range t.Methods() {
			found = append(found, method)
		}
	case *types.Struct:
		for field := range t.Fields() {
			if found = append(found, field); field.Embedded() {
				found = append(found, members(field.Type(), seen)...)
			}
		}
	}
	return found
}

// TestAdditionRules checks additions on a small module, through the stored form of two releases.
func TestAdditionRules(t *testing.T) {
	var releases []api
	for _, text := range []string{`func Early() {}`, `type T struct{ Old int }; type I interface{ Old() }; type Moved struct{ Old int }`} {
		file := filepath.Join(t.TempDir(), "release.zip")
		write(t, file, source{"a/a.go": text}.load(t))
		releases = append(releases, read(t, file))
	}
	current := source{
		"a/a.go": `import "` + module + `/a/internal/b"
			func Early() {}; func Func() {}; func Listed() {}; func NoReason() {}; func private() {}; var Var T; const Const = 1; type Type int
			type T struct{ Old, Field, private int; *inner }; func (*T) Method() {}; type inner struct{ Promoted int; *inner }
			type I interface{ Old(); Method() }; type Moved = b.Renamed`,
		"a/internal/b/b.go": `type Renamed struct{ Old, Field int }; func (Renamed) Method() {}`,
		"client/client.go":  `func ForUsers() {}`,
		"client/sub/sub.go": `func Func() {}`,
	}
	unlisted, stale := additions(releases, current.load(t), "# A reason.\na.Listed\na.Early\na.Gone\n\na.NoReason\n")
	want := []string{
		"a.Const", "a.Func", "a.I.Method", "a.Moved.Field", "a.Moved.Method", "a.NoReason", "a.T.Field", "a.T.Method", "a.T.Promoted",
		"a.Type", "a.Var", "client/sub.Func",
	}
	if !slices.Equal(unlisted, want) {
		t.Errorf("unlisted:\n got %q\nwant %q", unlisted, want)
	}
	if want := []string{"a.Early", "a.Gone"}; !slices.Equal(stale, want) {
		t.Errorf("stale: got %q, want %q", stale, want)
	}
}
