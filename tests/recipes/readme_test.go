package recipes_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// readmeProgram writes the README's program in a language to file, and returns file. addrs replace the shared port, or the three seats.
func readmeProgram(t *testing.T, language, file string, addrs ...string) string {
	t.Helper()
	code := blocks(t, "README.md", language)
	shown := []string{"6379"}
	if len(addrs) > 1 {
		shown = []string{"6381", "6482", "6583"}
	}
	var ports []string
	for i, addr := range addrs {
		ports = append(ports, shown[i], strings.TrimPrefix(addr, "127.0.0.1:"))
	}
	if err := os.WriteFile(file, []byte(strings.NewReplacer(ports...).Replace(code)), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// scripts are the README's programs that read the token by LOCK.TOKEN.
var scripts = map[string]struct {
	lock  string
	ports func(*process.Node) []string
	write func(t *testing.T, addrs ...string) (interpreter, file string)
}{
	"Python": {"door", func(n *process.Node) []string { return []string{n.Client} }, func(t *testing.T, addrs ...string) (string, string) {
		return drivers.Python(t), readmeProgram(t, "python", filepath.Join(t.TempDir(), "lock.py"), addrs...)
	}},
	"Node": {"report", func(n *process.Node) []string { return n.Seats }, func(t *testing.T, addrs ...string) (string, string) {
		return "node", readmeProgram(t, "js", filepath.Join(drivers.NodeDir(t), "lock.mjs"), addrs...)
	}},
}

// TestGoInstall runs the go install of docs/install.md in the repository. The binary must report a version number.
func TestGoInstall(t *testing.T) {
	bin := t.TempDir()
	install := exec.Command("sh", "-ec", pageCommands(t, "docs/install.md", "go install")[0]+"\n\"$GOBIN/redfence\" version")
	install.Dir, install.Env = testenv.Root(t), append(os.Environ(), "GOBIN="+bin)
	if out, err := install.CombinedOutput(); err != nil || !regexp.MustCompile(`redfence v?(0\.[1-9]|[1-9]\d*\.)`).Match(out) {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestReadmeScripts runs the README's other programs, with the addresses of a node under test.
func TestReadmeScripts(t *testing.T) {
	node := process.Start(t, 1).Nodes[0]
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			interpreter, file := script.write(t, script.ports(node)...)
			run(t, node.Client, "", interpreter, file)
		})
	}
}

// TestReadmeRedlockSurvivesANode runs the README's Redlock program on the seats of three nodes, after each of them was killed.
func TestReadmeRedlockSurvivesANode(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	interpreter, file := scripts["Node"].write(t, c.Nodes[0].Seats[0], c.Nodes[1].Seats[1], c.Nodes[2].Seats[2])
	for _, node := range c.Nodes {
		node.Kill()
		run(t, "", "", interpreter, file)
		node.Start()
		c.Ready()
	}
}

// TestReadmeAfterAPause checks that a program whose lock has gone to a successor before it reads its token stops without a token.
func TestReadmeAfterAPause(t *testing.T) {
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			node := process.Start(t, 1).Nodes[0]
			takeOver := sync.OnceFunc(func() {
				process.Until(t, "the successor has the lock", func() bool {
					node.Redis().Do(t.Context(), "LOCK.BREAK", script.lock)
					return node.Redis().SetNX(t.Context(), script.lock, "successor", time.Minute).Val()
				})
			})
			var addrs []string
			for _, port := range script.ports(node) {
				addrs = append(addrs, intercept(t, port, "LOCK.TOKEN", takeOver))
			}
			out, err := exec.Command(script.write(t, addrs...)).CombinedOutput()
			if err == nil || well.Match(out) || !bytes.Contains(out, []byte("the lease has expired")) {
				t.Errorf("the program must stop without a token: %v\n%s", err, out)
			}
			if owner := node.Redis().Get(t.Context(), script.lock).Val(); owner != "successor" {
				t.Errorf("the lock belongs to %q, want the successor", owner)
			}
		})
	}
}

// intercept returns the address of a proxy of target, which calls before ahead of each request that contains command.
func intercept(t *testing.T, target, command string, before func()) string {
	t.Helper()
	hook := func(request []byte) relay.Action {
		if bytes.Contains(request, []byte(command)) {
			before()
		}
		return relay.Forward
	}
	return relay.Start(t, target, func() (request, reply relay.Hook) { return hook, nil }).Addr()
}
