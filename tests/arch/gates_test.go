package arch

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/internal/testenv"
)

func targetsOf(stages string) []string { return strings.Fields(strings.ReplaceAll(stages, "+", " ")) }

// makeList returns the targets in a variable of the Makefile.
func makeList(t *testing.T, name string) []string {
	m := regexp.MustCompile(`\n` + name + ` := (.+)`).FindStringSubmatch(strings.ReplaceAll(repo(t).others["Makefile"], "\\\n", ""))
	if m == nil {
		t.Fatalf("the Makefile has no variable %s", name)
	}
	return targetsOf(m[1])
}

// makeRule returns the rule of a target, with its help and its commands.
func makeRule(t *testing.T, target string) string {
	rule := regexp.MustCompile(`\n` + target + `:.*## .*(\n\t.*)*`)
	for name, text := range repo(t).others {
		if (name == "Makefile" || under(name, "tools/make")) && rule.MatchString(text) {
			return rule.FindString(text)
		}
	}
	t.Errorf("make has no target %s", target)
	return ""
}

// TestWorkflowRunsEachStage checks that the hosted jobs run each stage once. The nightly ones repeat the stages that QUICK=1 shortens.
func TestWorkflowRunsEachStage(t *testing.T) {
	var workflow struct {
		Jobs map[string]struct {
			Strategy struct {
				Matrix struct{ Include []struct{ Stages string } }
			}
		}
	}
	if err := yaml.Unmarshal([]byte(repo(t).others[".github/workflows/ci.yml"]), &workflow); err != nil {
		t.Fatal(err)
	}
	gate := slices.DeleteFunc(makeList(t, "GATE"), func(target string) bool { return target == "vuln-online" }) // the job vuln replaces it
	full := makeList(t, "FULL_ONLY")
	for _, target := range gate {
		if strings.Contains(makeRule(t, target), "QUICK") && !slices.Contains(full, target+"-full") {
			full = append(full, target)
		}
	}
	for job, want := range map[string][]string{"ci": gate, "ci-full": full} {
		var got []string
		for _, part := range workflow.Jobs[job].Strategy.Matrix.Include {
			got = append(got, targetsOf(part.Stages)...)
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("the job %s runs\n%v, want\n%v", job, got, want)
		}
	}
}

// TestFoldersAreListed checks that tests/README.md has each folder, with a target and the gate that runs that target.
func TestFoldersAreListed(t *testing.T) {
	folders, err := os.ReadDir("..")
	if err != nil {
		t.Fatal(err)
	}
	for _, folder := range folders {
		if !folder.IsDir() {
			continue
		}
		row := regexp.MustCompile("\n\\| `" + folder.Name() + "` .*\\| `(.+)` \\| (.+) \\|").FindStringSubmatch(repo(t).others["tests/README.md"])
		if row == nil {
			t.Errorf("tests/README.md has no row for %s", folder.Name())
			continue
		}
		target, want := row[1], "none"
		if slices.Contains(makeList(t, "GATE"), target) {
			want = "`ci`"
		} else if slices.Contains(makeList(t, "FULL_ONLY"), target) {
			want = "`ci-full`"
		}
		if makeRule(t, target) != "" && row[2] != want {
			t.Errorf("tests/README.md: the gate of %s is %s, not %s", folder.Name(), want, row[2])
		}
	}
}

// TestStagesBuildTheirBinary checks that a stage that runs alone doesn't start nodes from a missing or stale bin/redfence.
func TestStagesBuildTheirBinary(t *testing.T) {
	users := []string{"$(LONG)"} // has tests/smoke
	for _, s := range repo(t).sources {
		if strings.Contains(s.text, `"`+module+`/tests/internal/process"`) {
			users = append(users, "./"+s.pkg)
		}
	}
	builds := regexp.MustCompile(`^\n[^#]* build `)
	for _, target := range slices.Concat(makeList(t, "GATE"), makeList(t, "FULL_ONLY")) {
		rule := makeRule(t, target)
		if slices.ContainsFunc(users, func(user string) bool { return strings.Contains(rule, user) }) && !builds.MatchString(rule) {
			t.Errorf("make %s starts nodes, but doesn't depend on build", target)
		}
	}
}

// TestEachFuzzTargetRuns checks that make fuzz lists each target with its package. go test passes if -fuzz matches nothing.
func TestEachFuzzTargetRuns(t *testing.T) {
	var want, got []string
	for _, s := range repo(t).sources {
		for _, m := range regexp.MustCompile(`\nfunc (Fuzz\w*)\(`).FindAllStringSubmatch(s.text, -1) {
			want = append(want, s.pkg+"/"+m[1])
		}
	}
	for _, m := range regexp.MustCompile(`(\S+/Fuzz\w*)=\d+`).FindAllStringSubmatch(repo(t).others["tools/make/core.mk"], -1) {
		got = append(got, m[1])
	}
	slices.Sort(got)
	slices.Sort(want)
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("FUZZ in tools/make/core.mk has\n%v, want\n%v", got, want)
	}
}

// TestSeedsOfTheGates checks that make ci repeats its seed, that make ci-full has one for each day, and that both print it.
func TestSeedsOfTheGates(t *testing.T) {
	dir := t.TempDir() // a gate removes the logs of the last one
	if err := os.CopyFS(dir+"/tools", os.DirFS("../../tools")); err != nil {
		t.Fatal(err)
	}
	testenv.WriteFile(t, dir, "Makefile", repo(t).others["Makefile"]+"show:\n\t@echo got $$TEST_SEED $$RAPID_SEED\n")
	seed := func(args ...string) string {
		cmd := exec.Command("make", append(args, "STAGES=show")...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "MAKEFLAGS=")
		out, err := cmd.CombinedOutput()
		m := regexp.MustCompile(`TEST_SEED=(\d+) (?s:.*)got (\d+) (\d+)`).FindStringSubmatch(string(out))
		if err != nil || m == nil || m[1] != m[2] || m[1] != m[3] {
			t.Fatalf("make %v: %v\n%s", args, err, out)
		}
		return m[1]
	}
	gate, night := seed("ci"), seed("ci-full", "DATE=2020-01-01")
	if seed("ci", "DATE=2020-01-02") != gate || seed("ci-full", "DATE=2020-01-01") != night {
		t.Error("a repeated gate has another seed")
	}
	if night == gate || seed("ci-full") == night {
		t.Error("make ci-full has no new seed today")
	}
}
