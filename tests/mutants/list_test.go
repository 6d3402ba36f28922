package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// Each mutant's words stand exactly once in its file: who changes them is told at
// once, and not only by the run of all mutants.
func TestMutantsFindTheirWords(t *testing.T) {
	names := map[string]bool{}
	for _, m := range mutants {
		source, err := os.ReadFile(filepath.Join("..", "..", m.file))
		if err != nil {
			t.Errorf("%s: %v", m.name, err)
			continue
		}
		if n := bytes.Count(source, []byte(m.find)); n != 1 {
			t.Errorf("%s: %q stands %d times in %s", m.name, m.find, n, m.file)
		}
		if names[m.name] {
			t.Errorf("two mutants are called %s", m.name)
		}
		names[m.name] = true
	}
}

// TestEachPromiseHasAMutant checks that the gate breaks each promise once. It fails then unless a test notices.
func TestEachPromiseHasAMutant(t *testing.T) {
	promises := func(file, pattern string) (names []string) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(testenv.ReadFile(t, "../../"+file), -1) {
			names = append(names, m[1])
		}
		return names
	}
	stated, argued := promises("fsm/doc.go", `\n//\t(P\d+) `), promises("docs/safety.md", `\n### (P\d+) `)
	if !slices.Equal(stated, argued) {
		t.Errorf("fsm/doc.go has the promises %v, and docs/safety.md %v", stated, argued)
	}
	for _, p := range stated {
		if !slices.ContainsFunc(mutants, func(m mutant) bool { return m.promise == p && m.quick }) {
			t.Errorf("no quick mutant breaks %s", p)
		}
	}
	for _, m := range mutants {
		if !slices.Contains(stated, m.promise) {
			t.Errorf("%s: there is no promise %s", m.name, m.promise)
		}
	}
}
