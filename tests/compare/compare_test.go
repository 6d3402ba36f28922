// Package compare_test runs `redfence compare` as its users do and looks at what
// it wrote.
package compare_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/redlockcompat/compare"
	"github.com/redfence/redfence/tests/internal/process"
)

func TestMain(m *testing.M) {
	code := m.Run()
	process.Cleanup()
	os.Exit(code)
}

// TestQuick: what the faults do to plain Redlock was counted, and so was that they
// do nothing to Redfence; with the fault taken out nothing is counted.
func TestQuick(t *testing.T) {
	testenv.Program(t, "redis-server")
	out := filepath.Join(t.TempDir(), "report")
	cmd := exec.Command(process.Binary(t), "compare", "--quick", "--out", out)
	cmd.Env = append(os.Environ(), "REDFENCE_PASSWORD=of the caller's own nodes", "REDFENCE_SEATS=none")
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s", err, &said)
	}
	b, err := os.ReadFile(filepath.Join(out, "report.json"))
	if err != nil {
		t.Fatal(err)
	}
	var r compare.Report
	if err := json.Unmarshal(b, &r); err != nil {
		t.Fatal(err)
	}
	t.Logf("took %.0f s, seed %d", r.Took, r.Seed)
	if r.Took > 150 {
		t.Errorf("a quick run took %.0f s", r.Took)
	}
	seen := map[string]int{}
	for _, run := range r.Runs {
		if strings.Contains(run.NotRun, "libfaketime") {
			testenv.Missing(t, "libfaketime")
		}
		if run.NotRun != "" {
			t.Errorf("%s on %s was not run: %s", run.Fault, run.System, run.NotRun)
		}
		ours := strings.HasPrefix(run.System, "Redfence")
		t.Logf("%-10s %-34s two holders %d (%.0f ms), denied %d, late accepted %d, refused %d, gap %.2f s",
			run.Fault, run.System, run.TwoHolders, run.Overlap, run.Denied, run.LateAccepted, run.LateRefused, run.Gap)
		if ours && (run.TwoHolders > 0 || run.LateAccepted > 0) {
			t.Errorf("%s on %s: %+v", run.Fault, run.System, run)
		}
		if run.Fault == "control" && run.TwoHolders > 0 {
			t.Errorf("%s has two holders without a fault", run.System)
		}
		if !ours && run.TwoHolders > 0 {
			seen[run.Fault]++
		}
		if run.Fault == "stall" && ours != (run.LateRefused == 1) {
			t.Errorf("a late write on %s: %+v", run.System, run)
		}
	}
	for _, fault := range []string{"restart", "jump-one", "jump-two"} {
		if seen[fault] == 0 {
			t.Errorf("%s gave plain Redlock no second holder", fault)
		}
	}
	checkRaces(t, r.Races)
	checkKills(t, r.Kills)
	for _, run := range r.Speed {
		switch {
		case run.Cycles > 0:
		case run.Workers == 1:
			t.Errorf("%s locked nothing", run.System)
		default: // on a busy machine many workers may get none of the majorities that they ask for in time
			t.Logf("%s with %d workers locked nothing", run.System, run.Workers)
		}
	}
}

// checkRaces: both commands raced on five systems. The shared port and the proxy are one master each, so only an error leaves a race
// there without a winner.
func checkRaces(t *testing.T, runs []*compare.RaceRun) {
	won := map[string]int{}
	for _, run := range runs {
		won[run.System+", "+run.Command] += run.Races - run.NoWinner
		if (strings.HasSuffix(run.System, "shared port") || strings.HasSuffix(run.System, "proxy")) && int64(run.NoWinner) > run.Errors {
			t.Errorf("races without a winner: %+v", run)
		}
	}
	t.Logf("races with a winner: %v", won)
	if len(won) != 10 || slices.Contains(slices.Collect(maps.Values(won)), 0) {
		t.Errorf("want races with a winner for two commands on five systems, got %v", won)
	}
}

// checkKills: acquires and extends succeeded on five systems.
func checkKills(t *testing.T, runs []*compare.KillRun) {
	extended := map[string]int{}
	for _, run := range runs {
		t.Logf("kill: %+v", *run)
		extended[run.System] += run.Extends - run.FailedExtends
		if run.Extends != run.Acquires-run.FailedAcquires {
			t.Errorf("not every lock was extended once: %+v", run)
		}
	}
	if len(extended) != 5 || slices.Contains(slices.Collect(maps.Values(extended)), 0) {
		t.Errorf("want extended locks on five systems, got %v", extended)
	}
}

// TestInterrupt: Ctrl-C in the middle, or a terminal that is closed, leaves nothing
// running and no data.
func TestInterrupt(t *testing.T) {
	testenv.Program(t, "redis-server")
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGHUP} {
		t.Run(sig.String(), func(t *testing.T) { interrupted(t, sig) })
	}
}

func interrupted(t *testing.T, sig syscall.Signal) {
	tmp := t.TempDir()
	cmd := exec.Command(process.Binary(t), "compare", "--quick", "--out", filepath.Join(tmp, "report"))
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
	pipe, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var said []byte
	for buf := make([]byte, 4096); !bytes.Contains(said, []byte("speed 2 of")); {
		n, err := pipe.Read(buf)
		said = append(said, buf[:n]...)
		if err != nil {
			t.Fatalf("it ended by itself: %s", said)
		}
	}
	if err := cmd.Process.Signal(sig); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err == nil {
		t.Error("interrupted, it says that all went well")
	}
	if left := running(t, tmp); len(left) > 0 {
		t.Errorf("it left %v running", left)
	}
	if left, _ := filepath.Glob(filepath.Join(tmp, "redfence-compare-*")); len(left) > 0 {
		t.Errorf("it left %v", left)
	}
}

// running lists the processes whose arguments name a folder.
func running(t *testing.T, dir string) (out []string) {
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil || len(files) == 0 {
		t.Skip("this system has no /proc")
	}
	for _, f := range files {
		if b, err := os.ReadFile(f); err == nil && bytes.Contains(b, []byte(dir+"/redfence-compare-")) {
			out = append(out, fmt.Sprintf("%s: %s", f, bytes.ReplaceAll(b, []byte{0}, []byte(" "))))
		}
	}
	return out
}
