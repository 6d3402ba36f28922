//go:build linux

package run

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

func manual(t *testing.T) string {
	t.Helper()
	return testenv.ReadFile(t, filepath.Join(testenv.Root(t), "docs", "cli.md"))
}

// find returns the first group of the first match.
func find(t *testing.T, text, pattern string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("docs/cli.md has nothing that matches %s", pattern)
	}
	return match[1]
}

// block returns the fenced code block that contains text.
func block(t *testing.T, text string) string {
	t.Helper()
	return find(t, manual(t), "```\\w+\n([^`]*"+regexp.QuoteMeta(text)+"[^`]*)```")
}

// TestDifferencesAreDocumented checks that a scenario shows each difference of the manual's table, which has only the main ones.
func TestDifferencesAreDocumented(t *testing.T) {
	table := find(t, manual(t), `(?s)\n### Differences from flock\n.*?--- \|\n(.*?)\n\n`)
	rows, shown := strings.Split(table, "\n"), map[int]bool{}
	for _, sc := range scenarios() {
		if sc.want != "" && sc.flock+sc.run+sc.phrase == "" {
			continue
		}
		if sc.want != "" || sc.flock == sc.run || sc.phrase == "" {
			t.Errorf("%s: needs one observation, or two and a phrase for their difference", sc.name)
		}
		shown[slices.IndexFunc(rows, func(row string) bool { return strings.HasPrefix(row, "| "+sc.phrase) })] = true
	}
	for i, row := range rows {
		if !shown[i] {
			t.Errorf("no scenario shows the difference %s", row)
		}
	}
}

// localize replaces the manual's paths with those of the scene, and creates the nightly job.
func (s *scene) localize(text string) string {
	s.write("nightly.sh", "#!/bin/sh\necho \"$REDFENCE_LOCK ${REDFENCE_TOKEN:+with token}\"\n")
	install(s.t, s.path("nightly.sh"), s.path("nightly"))
	return strings.NewReplacer("/usr/bin/redfence", filepath.Join(s.bin, "redfence"), "/usr/local/bin/nightly", s.path("nightly")).Replace(text)
}

// TestScheduledJobRunsOnce runs the command lines of the crontab and of the service twice, as a punctual and a late machine would.
func TestScheduledJobRunsOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, text, variable, command string }{
		// cron cuts a command at %, and systemd has no shell: the patterns exclude what they would read differently.
		{"crontab", "* * *", `(?m)^(\w+)=`, `(?m)^(?:[\d*/,-]+ ){5}([^%\n]+)$`},
		{"service", "[Service]", `(?m)^Environment=(\w+)=`, `(?m)^ExecStart=([\w /.-]+)$`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newRig(t).newScene(t)
			text := block(t, c.text)
			variable, command := find(t, text, c.variable), s.localize(find(t, text, c.command))
			if variable != "REDFENCE_ADDR" || strings.Contains(command, "--addr") {
				t.Fatal("the test can replace the nodes' addresses only in REDFENCE_ADDR")
			}
			for range 2 {
				sh := s.newShell("")
				sh.cmd.Path, sh.cmd.Args = "/bin/sh", []string{"sh", "-c", command}
				sh.cmd.Env = []string{s.marker(), "HOME=" + s.dir, "LOGNAME=user", "PATH=/usr/bin:/bin", "SHELL=/bin/sh", variable + "=" + s.node.Client}
				sh.start().wantStatus("exit 0")
			}
			if s.read("stderr") != "" {
				t.Error("a machine printed a message, which cron would mail")
			}
			if got, want := s.read("seen"), "nightly with token\n"; got != want {
				t.Errorf("output: %q, want %q", got, want)
			}
		})
	}
}

// TestUnitsAreValid has systemd check the manual's service and timer.
func TestUnitsAreValid(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("NOT RUN: needs systemd-analyze")
	}
	s := newRig(t).newScene(t)
	for name, section := range map[string]string{"nightly.service": "[Service]", "nightly.timer": "[Timer]"} {
		check(t, os.WriteFile(s.path(name), []byte(s.localize(block(t, section))), 0o644))
	}
	// An unknown key is only a warning, and warnings about the machine's own units don't matter.
	out, err := exec.Command("systemd-analyze", "verify", s.path("nightly.service"), s.path("nightly.timer")).CombinedOutput()
	if err != nil || strings.Contains(string(out), "nightly") {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}
