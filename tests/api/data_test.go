package api_test

import (
	"archive/zip"
	"bytes"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/redfence/redfence"

// api is the packages of one version of the module, by import path.
type api struct {
	fset     *token.FileSet
	packages map[string]*types.Package
}

// importable returns the sorted paths of the packages that users can import, outside tests.
func (a api) importable() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a.packages)), func(path string) bool {
		return a.packages[path].Name() == "main" || strings.Contains(path+"/", "/internal/") || strings.HasPrefix(path, module+"/tests/")
	})
}

// load returns the API of the source in dir, as it is on Linux.
func load(t *testing.T, dir string) api {
	t.Helper()
	a := api{token.NewFileSet(), map[string]*types.Package{}}
	loaded, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedTypes, Dir: dir, Fset: a.fset,
		Env: append(os.Environ(), "GOOS=linux"),
	}, "./...")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatal(p.Errors)
		}
		a.packages[p.PkgPath] = p.Types
	}
	return a
}

// write stores the export data of the importable packages in a new zip file, without source positions.
func write(t *testing.T, file string, a api) {
	t.Helper()
	if _, err := os.Stat(file); err == nil {
		t.Fatalf("%s exists: the API of a release never changes", file)
	}
	var data bytes.Buffer
	archive := zip.NewWriter(&data)
	for _, path := range a.importable() {
		w, err := archive.Create(path + ".x")
		if err == nil {
			err = gcexportdata.Write(w, token.NewFileSet(), a.packages[path])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, data.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// read returns the API that write stored.
func read(t *testing.T, file string) api {
	t.Helper()
	archive, err := zip.OpenReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	a := api{token.NewFileSet(), map[string]*types.Package{}}
	for _, entry := range archive.File {
		path := strings.TrimSuffix(entry.Name, ".x")
		data, err := fs.ReadFile(archive, entry.Name)
		if err == nil {
			a.packages[path], err = gcexportdata.Read(bytes.NewReader(data), a.fset, map[string]*types.Package{}, path)
		}
		if err != nil {
			t.Fatalf("%s: %s: %v", file, path, err)
		}
	}
	if len(a.packages) == 0 {
		t.Fatalf("%s has no package", file)
	}
	return a
}
