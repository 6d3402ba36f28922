package recipes_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

const packagesPage = "docs/python-node.md"

// runScript runs a script in dir.
func runScript(t *testing.T, dir, script string, env ...string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// runExamples runs each program of the page in one language, in dir.
func runExamples(t *testing.T, language, dir, interpreter, file string) {
	t.Helper()
	nodes := process.Start(t, 3).Nodes
	port := func(i int) string { return strings.TrimPrefix(nodes[i].Client, "127.0.0.1:") }
	ports := strings.NewReplacer("6379", port(0), "6479", port(1), "6579", port(2))
	for _, code := range eachBlock(t, packagesPage, language) {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(ports.Replace(code)), 0o644); err != nil {
			t.Fatal(err)
		}
		run(t, nodes[0].Client, dir, interpreter, file)
	}
}

// TestInstall installs the packages outside the checkout, by each command of the page, and runs the page's programs.
// The source is a copy of the working tree. The drivers have the pinned versions.
func TestInstall(t *testing.T) {
	t.Parallel()
	python, root, clone := drivers.Python(t), testenv.Root(t), t.TempDir()
	runScript(t, root, "tar -c --exclude node_modules --exclude dist client/python client/node | tar -x -C "+quoted(clone))
	for i, command := range pageCommands(t, packagesPage, "pip") {
		t.Run(fmt.Sprint("pip ", i+1), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			pins := filepath.Join(dir, "pins.txt")
			runScript(t, dir, fmt.Sprintf("pip() { %s -m pip --python venv/bin/python3 \"$@\"; }\n%[1]s -m venv --without-pip venv\ngrep -v '\\[' %s >pins.txt\n%s",
				quoted(python), quoted(filepath.Join(root, "tests/internal/drivers/requirements.txt")), strings.ReplaceAll(command, "/path/to/clone", clone)),
				"PIP_CONSTRAINT="+pins, "PIP_NO_COMPILE=0")
			runExamples(t, "python", dir, filepath.Join(dir, "venv/bin/python3"), "example.py")
		})
	}
	t.Run("npm", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		script := strings.NewReplacer("/path/to/clone", clone, " ioredis ", " ioredis@6.2.0 ").Replace(strings.Join(pageCommands(t, packagesPage, "npm"), "\n"))
		runScript(t, dir, "echo {} >package.json\n"+script, "npm_config_audit=false", "npm_config_prefer_offline=true")
		runExamples(t, "js", dir, "node", "example.mjs")
	})
}
