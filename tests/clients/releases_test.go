package clients_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

var releases = flag.Bool("releases", false, "run TestReleases")

// A suite is the tests that one release had for one client.
type suite struct {
	release, client string
	// adapted has pairs of old and new text. They follow private names, and fit the fakes. A comment explains any other.
	adapted []string
	// except has the tests that don't run, each with its reason.
	except map[string]string
}

var goTests = []string{"*_test.go", "fence/*_test.go"}

// languages says where a client's tests are, how one of them is removed from its file, and how they run.
var languages = map[string]struct {
	files   []string
	test    string // a regular expression for the test NAME
	instead string
	command func(t *testing.T, dir string) []string
}{
	goClient: {goTests, `(?ms)^func NAME\(.*?^}$`, "", releasedGo},
	"Python": {[]string{"python/tests/*.py"}, `def NAME\(`, "def excepted(", func(t *testing.T, dir string) []string {
		return []string{drivers.Python(t), "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider", "--tb=short", filepath.Join(dir, "python")}
	}},
	"Node":     {[]string{"node/test/*.js"}, `(?:t\.)?test\(.NAME.,`, "void (", releasedNode},
	javaClient: {[]string{"java/src/test/java/io/github/redfence/*"}, `(?ms)^    @Test\n    void NAME\(.*?^    }$`, "", releasedJava},
}

// TestReleases runs each release's own client tests, taken from git, against today's packages and server.
func TestReleases(t *testing.T) {
	if !*releases {
		t.Skip("make clients-released runs it")
	}
	for _, s := range suites {
		t.Run(s.release+"/"+s.client, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			command := languages[s.client].command(t, s.checkOut(t))
			cmd := exec.CommandContext(ctx, command[0], command[1:]...)
			cmd.Dir, cmd.SysProcAttr, cmd.WaitDelay = testenv.Root(t), testenv.ChildAttr(), time.Second
			cmd.Env = append(os.Environ(), "REDFENCE_ADDR="+process.Start(t, 1).Nodes[0].Client)
			out, err := cmd.CombinedOutput()
			t.Logf("%s", out)
			check(t, err)
		})
	}
}

// checkOut returns a copy of the release's directory client, with the suite's changes.
func (s suite) checkOut(t *testing.T) string {
	dir, language, unused := t.TempDir(), languages[s.client], maps.Clone(s.except)
	check(t, os.CopyFS(dir, os.DirFS(filepath.Join(testenv.Source(t, s.release), "client"))))
	for _, file := range glob(t, dir, language.files...) {
		data, err := os.ReadFile(file)
		check(t, err)
		text := strings.NewReplacer(s.adapted...).Replace(string(data))
		for name, reason := range s.except {
			if test := regexp.MustCompile(strings.Replace(language.test, "NAME", regexp.QuoteMeta(name), 1)); test.MatchString(text) {
				t.Logf("NOT RUN: %s: %s", name, reason)
				text = test.ReplaceAllLiteralString(text, language.instead)
				delete(unused, name)
			}
		}
		check(t, os.WriteFile(file, []byte(text), 0o644))
	}
	if len(unused) > 0 {
		t.Fatalf("the release has no tests %q", slices.Collect(maps.Keys(unused)))
	}
	return dir
}

func glob(t *testing.T, dir string, patterns ...string) (files []string) {
	for _, pattern := range patterns {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		check(t, err)
		files = append(files, found...)
	}
	return files
}

// releasedGo replaces today's test files by an overlay.
func releasedGo(t *testing.T, dir string) []string {
	today, replaced := filepath.Join(testenv.Root(t), "client"), map[string]string{}
	for _, file := range glob(t, today, goTests...) {
		replaced[file] = ""
	}
	for _, file := range glob(t, dir, goTests...) {
		replaced[today+strings.TrimPrefix(file, dir)] = file
		text, err := os.ReadFile(file)
		check(t, err)
		for _, imported := range regexp.MustCompile(`(?m)^\t"(\w+)"\n`).FindAllStringSubmatch(string(text), -1) {
			if !regexp.MustCompile(`(?m)^[^/\n]*\b` + imported[1] + `\.`).Match(text) { // only a removed test used it
				text = bytes.Replace(text, []byte(imported[0]), nil, 1)
			}
		}
		check(t, os.WriteFile(file, text, 0o644))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	check(t, err)
	check(t, os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o644))
	return []string{"go", "test", "-vet=off", "-count=1", "-overlay", filepath.Join(dir, "overlay.json"), "./client", "./client/fence"}
}

// releasedNode puts today's package around the tests.
func releasedNode(t *testing.T, dir string) []string {
	const script = `cd "$0" && cp -r "$1/package.json" "$1/dist" . && ln -s "$1/node_modules" . &&
		exec node --test --test-reporter=spec --test-concurrency=2 test/*.test.js`
	return []string{"sh", "-c", script, filepath.Join(dir, "node"), filepath.Join(testenv.Root(t), "client", "node")}
}

func releasedJava(t *testing.T, dir string) []string {
	jars := slices.DeleteFunc(glob(t, drivers.Jars(t)+".jar", ""), func(jar string) bool { return strings.HasSuffix(jar, "-tests.jar") })
	classpath, junit := strings.Join(append(jars, dir), ":"), drivers.JUnit(t, ".*Test")
	sources := glob(t, filepath.Join(dir, "java/src/test/java/io/github/redfence"), "*Test.java", "Support.java")
	if out, err := exec.Command("javac", append([]string{"-encoding", "UTF-8", "-d", dir, "-cp", classpath}, sources...)...).CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	junit[slices.Index(junit, "-cp")+1] = classpath
	return append([]string{"sh", "-c", `cd client/java && exec java "$@"`, "java"}, junit...) // ApiTest reads files there
}
