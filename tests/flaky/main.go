// Command flaky repeats the tests that run in real time while all processors are busy, and prints how often
// each of them failed.
//
//	go run ./tests/flaky [-runs 20]
//
// The output of each run that failed is kept in tmp/flaky.
package main

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// suites are the packages whose tests wait for real clocks, disks and processes.
var suites = []string{"server/replica", "tests/process", "tests/run"}

const outputs = "tmp/flaky"

// tally counts the runs of each suite and the failures of each test.
type tally struct {
	runs   map[string]int
	failed map[string]int
}

func main() {
	runs := flag.Int("runs", 20, "how often each suite runs")
	flag.Parse()
	if err := os.MkdirAll(outputs, 0o755); err != nil {
		fail(err)
	}
	for range runtime.NumCPU() {
		go func() {
			for n := 0; ; n++ { // keeps a processor busy
			}
		}()
	}
	t := tally{runs: map[string]int{}, failed: map[string]int{}}
	for run := range *runs {
		for _, suite := range suites {
			t.note(suite, run+1, repeat(suite))
		}
	}
	if t.print() > 1 {
		os.Exit(1)
	}
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "flaky:", err)
	os.Exit(1)
}

// repeat runs a suite once as `make ci` does, and returns its output if it failed.
func repeat(suite string) []byte {
	out, err := exec.Command("go", "test", "-tags", "hashicorpmetrics", "-count=1", "-timeout=40m", "-parallel=4", "./"+suite).CombinedOutput()
	if err == nil {
		return nil
	}
	return fmt.Appendf(out, "\n%v\n", err)
}

// note counts a run and the tests that failed in it, and keeps its output. The output is nil if all passed.
func (t *tally) note(suite string, run int, out []byte) {
	t.runs[suite]++
	if out == nil {
		fmt.Printf("%s, run %d: passed\n", suite, run)
		return
	}
	names := failures(out)
	if len(names) == 0 {
		names = []string{"(no single test)"}
	}
	for _, name := range names {
		t.failed[suite+" "+name]++
	}
	kept := filepath.Join(outputs, fmt.Sprintf("%s-%d.txt", strings.ReplaceAll(suite, "/", "-"), run))
	if err := os.WriteFile(kept, out, 0o644); err != nil {
		fail(err)
	}
	fmt.Printf("%s, run %d: %s: see %s\n", suite, run, strings.Join(names, ", "), kept)
}

// failures returns the top-level tests that failed, as the output of go test names them.
func failures(out []byte) (names []string) {
	lines := bufio.NewScanner(bytes.NewReader(out))
	lines.Buffer(nil, len(out)+1)
	for lines.Scan() {
		if rest, ok := strings.CutPrefix(lines.Text(), "--- FAIL: "); ok {
			name, _, _ := strings.Cut(rest, " ")
			names = append(names, name)
		}
	}
	return names
}

// print writes the table and returns how often the worst test failed.
func (t *tally) print() (worst int) {
	fmt.Println("\nfailed  of runs  test")
	names := make([]string, 0, len(t.failed))
	for name := range t.failed {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		suite, _, _ := strings.Cut(name, " ")
		fmt.Printf("%6d  %7d  %s\n", t.failed[name], t.runs[suite], name)
		worst = max(worst, t.failed[name])
	}
	if len(names) == 0 {
		fmt.Println("     0           none")
	}
	return worst
}
