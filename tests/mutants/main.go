// Command mutants breaks one promise at a time and checks that a test notices.
//
// Each mutant is a change of a few words in one file, given to the compiler as
// an overlay: nothing in the tree is touched. A mutant that survives its test, or
// whose words are no longer in the file, fails the run. So does a test that fails
// in its control run, without the bug.
//
//	go run ./tests/mutants [-only NAME] [-quick] [-search]
//
// With -search the complete search of small worlds alone must notice each bug of the state machine.
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// mutant is one seeded bug and the test that must catch it.
type mutant struct {
	name    string
	promise string
	file    string
	find    string // stands exactly once in file
	replace string
	pkg     string
	run     string // the -run pattern
	flags   []string
	quick   bool // the gate runs it; its test must not depend on real time
}

// atOnce is how many mutants are tested at a time: each waits for the linker and for its test's nodes.
const atOnce = 3

// timeout limits the runs of one mutant's test together.
const timeout = 10 * time.Minute

func main() {
	only := flag.String("only", "", "run the mutant of this name alone")
	quick := flag.Bool("quick", false, "run one mutant for each promise")
	search := flag.Bool("search", false, "run TestSmallWorlds against each mutant of package fsm")
	flag.Parse()
	if *search {
		mutants = searched(mutants)
	}
	selected := slices.DeleteFunc(mutants, func(m mutant) bool { return *only != "" && m.name != *only || *quick && !m.quick })
	if len(selected) == 0 {
		log.Fatalf("no mutant matches -only %q with -quick=%v", *only, *quick)
	}
	if !check(selected, os.Stdout) {
		os.Exit(1)
	}
}

// check reports each mutant to out, and returns true if all were caught.
func check(selected []mutant, out io.Writer) bool {
	report := log.New(out, "", 0)
	controls := map[string]func() error{} // mutants with the same test share its control run
	var failed atomic.Int64
	var all errgroup.Group
	all.SetLimit(atOnce)
	for _, m := range selected {
		test := fmt.Sprint(m.pkg, m.run, m.flags)
		if controls[test] == nil {
			controls[test] = sync.OnceValue(m.control)
		}
		control := controls[test]
		all.Go(func() error {
			if err := control(); err != nil {
				report.Printf("BROKEN   %-28s %s: %v", m.name, m.promise, err)
				failed.Add(1)
			} else if err := m.caught(); err != nil {
				report.Printf("SURVIVED %-28s %s: %v", m.name, m.promise, err)
				failed.Add(1)
			} else {
				report.Printf("caught   %-28s %s by %s %s", m.name, m.promise, m.pkg, m.run)
			}
			return nil
		})
	}
	_ = all.Wait()
	report.Printf("%d passed, %d failed", int64(len(selected))-failed.Load(), failed.Load())
	return failed.Load() == 0
}

// searched returns the bugs in package fsm, each once, with TestSmallWorlds as their test.
func searched(all []mutant) (found []mutant) {
	for _, m := range all {
		again := slices.ContainsFunc(found, func(x mutant) bool { return x.file == m.file && x.find == m.find && x.replace == m.replace })
		if strings.HasPrefix(m.file, "fsm/") && !again {
			m.pkg, m.run, m.flags = "./fsm", "TestSmallWorlds", []string{"-deep"}
			found = append(found, m)
		}
	}
	return found
}

// control returns an error unless the mutant's test passes without the bug. It has half the time, so that a timeout with the bug shows
// a hang, not a slow machine.
func (m *mutant) control() error {
	if out, err := m.test("", timeout/2); err != nil {
		return fmt.Errorf("%s fails without the bug: %v\n%s", m.run, err, out)
	}
	return nil
}

// caught runs the mutant's test and returns an error unless the test failed, as
// a test and not as a build.
func (m *mutant) caught() error {
	source, err := os.ReadFile(m.file)
	if err != nil {
		return err
	}
	if n := bytes.Count(source, []byte(m.find)); n != 1 {
		return fmt.Errorf("%q stands %d times in %s", m.find, n, m.file)
	}
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	overlay, err := m.overlay(dir, source)
	if err != nil {
		return err
	}
	out, err := m.test(overlay, timeout)
	switch {
	case err == nil:
		return fmt.Errorf("%s passes with the bug", m.run)
	case strings.Contains(out, "--- FAIL"), strings.Contains(out, "panic: test timed out"):
		return nil
	}
	return fmt.Errorf("the test did not run: %s", out)
}

// test runs the mutant's test with an overlay, or with none if that is "", and returns the output.
func (m *mutant) test(overlay string, limit time.Duration) (string, error) {
	// Three times, since a fault that takes a race can stay away once. The first failure is enough.
	args := []string{"test", "-vet=off", "-count=3", "-timeout", limit.String(), "-failfast", "-run", m.run, m.pkg}
	cmd := exec.Command("go", append(args, m.flags...)...)
	// Tests of real nodes build their binary, with the mutant in it. Each of the three runs has a seed of its own.
	cmd.Env = append(os.Environ(), "GOFLAGS=-overlay="+overlay, "REDFENCE_BIN=", "TEST_SEED=", "RAPID_SEED=0")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (m *mutant) overlay(dir string, source []byte) (string, error) {
	changed := filepath.Join(dir, filepath.Base(m.file))
	if err := os.WriteFile(changed, bytes.Replace(source, []byte(m.find), []byte(m.replace), 1), 0o600); err != nil {
		return "", err
	}
	abs, err := filepath.Abs(m.file)
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(map[string]map[string]string{"Replace": {abs: changed}})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, text, 0o600)
}
