// Package recipes_test runs the code of README.md and of the manual, except what tests/fence, tests/compat and tests/production run.
// Under a heading "Recipes" the blocks of a language, in their order, are one program, and a check in testdata calls what they define.
// In security.md each section is a program, and elsewhere each block.
package recipes_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

func TestMain(m *testing.M) {
	code := m.Run()
	process.Cleanup()
	os.Exit(code)
}

var block = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$")

// readPage returns a file of the repository, or one with an absolute path.
func readPage(t *testing.T, file string) string {
	t.Helper()
	if !filepath.IsAbs(file) {
		file = filepath.Join("../..", file)
	}
	return testenv.ReadFile(t, file)
}

// port returns the port of a loopback address.
func port(addr string) string { return strings.TrimPrefix(addr, "127.0.0.1:") }

var recipesSection = regexp.MustCompile(`(?ms)^## Recipes$.*?(^## |\z)`)

// eachBlock returns the blocks of one language on a page, in order, except its recipes.
func eachBlock(t *testing.T, file, language string) []string {
	t.Helper()
	return blocksIn(t, file, recipesSection.ReplaceAllString(readPage(t, file), "$1"), language)
}

// recipes returns the recipes of one language on a page, in order.
func recipes(t *testing.T, file, language string) string {
	t.Helper()
	return strings.Join(blocksIn(t, file, recipesSection.FindString(readPage(t, file)), language), "")
}

// blocksIn returns the blocks of one language in text, which is a part of file.
func blocksIn(t *testing.T, file, text, language string) (code []string) {
	t.Helper()
	for _, m := range block.FindAllStringSubmatch(text, -1) {
		if m[1] == language {
			code = append(code, m[2]+"\n")
		}
	}
	if len(code) == 0 {
		t.Fatalf("%s has no code in %s", file, language)
	}
	return code
}

// blocks returns all code of one language on a page, in order.
func blocks(t *testing.T, file, language string) string {
	t.Helper()
	return strings.Join(eachBlock(t, file, language), "")
}

// pageCommands returns the commands of a page that begin with prefix.
func pageCommands(t *testing.T, file, prefix string) []string {
	t.Helper()
	found := regexp.MustCompile(`(?m)^    `+prefix+` .*$`).FindAllString(readPage(t, file), -1)
	if len(found) == 0 {
		t.Fatalf("%s has no command %q", file, prefix)
	}
	return found
}

// program puts the page's code where the check has its mark, and returns the file.
func program(t *testing.T, page, language, check, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", check))
	if err != nil {
		t.Fatal(err)
	}
	before, after, ok := strings.Cut(string(text), "RECIPES\n")
	if !ok {
		t.Fatalf("%s has no mark", check)
	}
	// The mark's line is a comment, whatever the language calls one.
	before = before[:strings.LastIndex(before, "\n")+1]
	file := filepath.Join(dir, strings.TrimSuffix(check, ".txt"))
	if err := os.WriteFile(file, []byte(before+recipes(t, page, language)+after), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

var well = regexp.MustCompile(`(?m)^(all well|locked [1-9][0-9]+)`)

// run runs a check, which must print "all well" or, on README.md, "locked" and a token.
func run(t *testing.T, addr, dir, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "REDFENCE_ADDR="+addr)
	if out, err := cmd.CombinedOutput(); err != nil || !well.Match(out) {
		t.Errorf("%s %v: %v\n%s", name, args, err, out)
	}
}

// goFolder returns a folder of this module, in which a program can import package client.
func goFolder(t *testing.T) string {
	dir, err := filepath.Abs("testdata/go")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func runGo(t *testing.T, addr, file string) {
	run(t, addr, "../..", "go", "run", file)
}

// addressList starts a node, and returns a REDFENCE_ADDR with several addresses, like that of docs/install.md.
func addressList(t *testing.T) string {
	addr := process.Start(t, 1).Nodes[0].Client
	return addr + "," + addr
}

func TestGo(t *testing.T) {
	runGo(t, addressList(t), program(t, goPage, "go", "main.go.txt", goFolder(t)))
}

// TestGoFence runs the page's fence on SQLite, in the module that has its driver.
func TestGoFence(t *testing.T) {
	if _, err := exec.LookPath("cc"); err != nil {
		testenv.Missing(t, "a C compiler for the SQLite driver")
	}
	t.Setenv("CGO_ENABLED", "1")
	dir := t.TempDir()
	run(t, "", "../fence", "go", "run", program(t, goPage, "go", "deposit.go.txt", dir), filepath.Join(dir, "bank.db"))
}

func TestPython(t *testing.T) {
	t.Parallel()
	python := drivers.Python(t)
	run(t, addressList(t), "", python, program(t, packagesPage, "python", "check.py.txt", t.TempDir()))
}

func TestNode(t *testing.T) {
	t.Parallel()
	run(t, addressList(t), "", "node", program(t, packagesPage, "js", "check.mjs.txt", drivers.NodeDir(t)))
}
