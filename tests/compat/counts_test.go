package compat_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// replayOnly follows the version of a library that was only replayed.
const replayOnly = "*replay only*"

// replayPrefix begins the version that the program of a replay prints.
const replayPrefix = "replay of "

// counts are the libraries that have results: those that ran, and the replays.
type counts struct{ Ran, Replayed int }

func countRows(r *results) (c counts) {
	for _, l := range allLibraries() {
		switch {
		case r.passed(l.Name) == 0:
		case l.Spoken:
			c.Replayed++
		default:
			c.Ran++
		}
	}
	return c
}

// TestReadmeCounts: the README gives both counts of the matrix.
func TestReadmeCounts(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	c := countRows(readResults(t))
	want := fmt.Sprintf("%d combinations of library, driver and lock type that ran against real nodes, and %d more whose calls were only replayed", c.Ran, c.Replayed)
	if !strings.Contains(strings.Join(strings.Fields(string(readme)), " "), want) {
		t.Errorf("README.md doesn't say %q", want)
	}
}

// TestReplaysAreMarked: a replay doesn't read as a run of the library. Its flag agrees with the version that its program printed.
func TestReplaysAreMarked(t *testing.T) {
	r := readResults(t)
	for _, l := range allLibraries() {
		replayed := strings.HasPrefix(r.versionOf(l.Name), replayPrefix)
		if text := tableRow(row{l}.cells(r)...); replayed != l.Spoken || replayed != strings.Contains(text, replayOnly) {
			t.Errorf("Spoken is %v, and the row is %s", l.Spoken, text)
		}
	}
}
