// Package api_test checks with apidiff that a Go program written against a release still compiles. The API of each release is in
// testdata, so the check needs no git history. It is a module of its own, so that apidiff stays out of the product's graph.
//
// To add a release, unpack its source and run
//
//	go test . -run TestReleases -record DIRECTORY -release COMMIT
package api_test

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	record  = flag.String("record", "", "write the API of the source in this directory to testdata")
	release = flag.String("release", "", "the name of the release for -record")
)

const (
	// lostPage lists the names of firstRelease that can't return without breaking a later release.
	lostPage     = "CHANGELOG.md"
	firstRelease = "cf53a89"
	// lostNames is the length of that list. Never raise it.
	lostNames = 20
)

// removed has names that no manual has shown. Two let old data directories start with open ports, and Node.View replaces the third.
var removed = []string{"server/replica.IsGuarded", "server/replica/peers.Identity.Guarded", "server/replica.(*Node).EachLockQueue"}

// TestReleases compares the working tree with every release.
func TestReleases(t *testing.T) {
	if *record != "" {
		write(t, filepath.Join("testdata", *release+".zip"), load(t, *record))
	}
	files, err := filepath.Glob("testdata/*.zip")
	if err != nil || len(files) < 6 {
		t.Fatalf("the API data of the releases is missing: %v %v", files, err)
	}
	current := load(t, "../..")
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".zip")
		t.Run(name, func(t *testing.T) {
			var lost []string
			if name == firstRelease {
				lost = listedAsLost(t)
			}
			found := breaks(read(t, file), current)
			for _, c := range found {
				if !slices.Contains(lost, c.name) && !slices.Contains(removed, c.name) {
					t.Errorf("%s: %s; a program written against %s must keep working", c.name, c.what, name)
				}
			}
			for _, listed := range lost {
				if !slices.ContainsFunc(found, func(c change) bool { return c.name == listed }) {
					t.Errorf("%s is compatible: remove it from %s, and lower lostNames", listed, lostPage)
				}
			}
		})
	}
}

var lostRow = regexp.MustCompile("(?m)^\\| `([^`]+)` \\| \\S")

// listedAsLost returns the names in the table of lostPage.
func listedAsLost(t *testing.T) (names []string) {
	t.Helper()
	page, err := os.ReadFile("../../" + lostPage)
	if err != nil {
		t.Fatal(err)
	}
	_, exceptions, _ := strings.Cut(string(page), "# Exceptions")
	for _, row := range lostRow.FindAllStringSubmatch(exceptions, -1) {
		names = append(names, row[1])
	}
	if len(names) != lostNames {
		t.Errorf("%s lists %d names, want %d: the list may only shrink", lostPage, len(names), lostNames)
	}
	return names
}
