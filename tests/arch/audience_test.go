package arch

import (
	"go/ast"
	"go/doc"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// userPackages are the packages that docs/go.md recommends.
var userPackages = []string{"client", "client/fence", "server/redfencetest", "server/node"}

var recommendedRow = regexp.MustCompile("(?m)^\\|[^|\n]+\\| `([a-z/]+)` \\| (.+) \\|$")

// importablePackages returns the documentation of each package that other modules can import, by directory.
func importablePackages(t *testing.T) map[string]*doc.Package {
	t.Helper()
	tr := repo(t)
	files := map[string][]*ast.File{}
	for _, s := range tr.sources {
		if !s.test && !s.apart && !under(s.pkg, "tests") && s.ast.Name.Name != "main" && !strings.Contains("/"+s.pkg+"/", "/internal/") {
			files[s.pkg] = append(files[s.pkg], s.ast)
		}
	}
	packages := map[string]*doc.Package{}
	for dir := range files {
		// Without both modes go/doc edits the syntax trees, which all tests share.
		p, err := doc.NewFromFiles(tr.fset, files[dir], module+"/"+dir, doc.AllDecls|doc.PreserveAST)
		if err != nil {
			t.Fatal(err)
		}
		packages[dir] = p
	}
	return packages
}

// exports reports whether p exports name, which has the form Name or Type.Method.
func exports(p *doc.Package, name string) bool {
	receiver, symbol, isMethod := strings.Cut(name, ".")
	if !isMethod {
		receiver, symbol = "", name
	}
	return ast.IsExported(symbol) && p.Parser().LookupSym(receiver, symbol)
}

// TestRecommendedNamesExist checks the first table of docs/go.md.
func TestRecommendedNamesExist(t *testing.T) {
	packages := importablePackages(t)
	var listed []string
	for _, row := range recommendedRow.FindAllStringSubmatch(repo(t).others["docs/go.md"], -1) {
		dir := row[1]
		listed = append(listed, dir)
		for name := range strings.SplitSeq(row[2], ", ") {
			if p := packages[dir]; p == nil || !exports(p, strings.Trim(name, "`")) {
				t.Errorf("docs/go.md recommends %s of %s, which doesn't exist", name, dir)
			}
		}
	}
	listed = slices.Compact(listed)
	if !slices.Equal(listed, userPackages) {
		t.Errorf("docs/go.md recommends the packages %v, want %v", listed, userPackages)
	}
}

// importableMax bounds the packages outside the folders named internal.
const importableMax = 20

// TestFewPackagesAreImportable: a package gets the narrowest place that its callers allow.
func TestFewPackagesAreImportable(t *testing.T) {
	if packages := slices.Sorted(maps.Keys(importablePackages(t))); len(packages) > importableMax {
		t.Errorf("%d packages are importable, want at most %d: %v", len(packages), importableMax, packages)
	}
}
