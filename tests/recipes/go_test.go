package recipes_test

import (
	"bytes"
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

const goPage = "docs/go.md"

// TestGoPage builds the page's first program in a new module, by the page's commands. The program must take the lock, and must
// exit with the reason when there is no server.
func TestGoPage(t *testing.T) {
	t.Parallel()
	node, dir := process.Start(t, 1).Nodes[0], t.TempDir()
	testenv.WriteFile(t, dir, "main.go", strings.ReplaceAll(eachBlock(t, goPage, "go")[0], "127.0.0.1:6379", node.Client))
	commands := strings.ReplaceAll(strings.Join(pageCommands(t, goPage, "go mod"), "\n"), "/path/to/clone", quoted(testenv.Root(t)))
	build := exec.Command("sh", "-ec", strings.Replace(commands, "go run .", "go build -o app", 1))
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", commands, err, out)
	}
	run(t, node.Client, dir, "./app")

	node.Kill()
	ctx, cancel := context.WithTimeout(t.Context(), process.Wait)
	defer cancel()
	out, err := exec.CommandContext(ctx, filepath.Join(dir, "app")).CombinedOutput()
	if err == nil || ctx.Err() != nil || !bytes.Contains(out, []byte("no node could serve")) {
		t.Errorf("without a server the program must exit with the reason: %v\n%s", err, out)
	}
}
