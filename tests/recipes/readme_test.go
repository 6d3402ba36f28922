package recipes_test

import (
	"bytes"
	"os"
	"os/exec"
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

// A script is a program of the README that reads its token by LOCK.TOKEN.
type script struct {
	lock  string
	ports func(proxy *process.Node) []string
	write func(t *testing.T, addrs ...string) (interpreter, file string)
}

func sharedPort(proxy *process.Node) []string { return []string{proxy.Client} }

var scripts = map[string]script{
	"Python": {"door", sharedPort, func(t *testing.T, addrs ...string) (string, string) {
		code := strings.ReplaceAll(blocks(t, "README.md", "python"), "6679", port(addrs[0]))
		return drivers.Python(t), testenv.WriteFile(t, t.TempDir(), "lock.py", code)
	}},
	"Node":              {"report", func(proxy *process.Node) []string { return proxy.Seats }, readmeRedlock},
	"Node, one address": {"report", sharedPort, readmeRedlock},
}

func readmeRedlock(t *testing.T, masters ...string) (interpreter, file string) {
	return redlockProgram(t, blocks(t, "README.md", "js"), masters)
}

// redlockProgram writes code to a file, with another list of masters.
func redlockProgram(t *testing.T, code string, masters []string) (interpreter, file string) {
	t.Helper()
	list := regexp.MustCompile(`const masters = \[.*?\]`)
	if !list.MatchString(code) {
		t.Fatalf("the program has no list of masters:\n%s", code)
	}
	code = list.ReplaceAllLiteralString(code, `const masters = ["`+strings.Join(masters, `", "`)+`"]`)
	return "node", testenv.WriteFile(t, drivers.NodeDir(t), "lock.mjs", code)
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

// TestReadmeSurvivesANode runs each program through a proxy. The proxy's node, at first the leader, is killed while the program holds its
// lock. A second run starts without that node.
func TestReadmeSurvivesANode(t *testing.T) {
	t.Parallel()
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			c := process.Start(t, 3)
			proxy := c.StartProxy(c.Leader())
			kill := sync.OnceFunc(c.NodeOf(proxy).Kill)
			var addrs []string
			for _, addr := range script.ports(proxy) {
				addrs = append(addrs, intercept(t, addr, "LOCK.TOKEN", kill))
			}
			interpreter, file := script.write(t, addrs...)
			for range 2 {
				run(t, "", "", interpreter, file)
			}
		})
	}
}

// TestReadmeAfterAPause checks that a program whose lock has gone to a successor before it reads its token stops without a token.
func TestReadmeAfterAPause(t *testing.T) {
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			c := process.Start(t, 1)
			node := c.Nodes[0]
			takeOver := sync.OnceFunc(func() {
				process.Until(t, "the successor has the lock", func() bool {
					node.Redis().Do(t.Context(), "LOCK.BREAK", script.lock)
					return node.Redis().SetNX(t.Context(), script.lock, "successor", time.Minute).Val()
				})
			})
			var addrs []string
			for _, addr := range script.ports(c.StartProxy(node)) {
				addrs = append(addrs, intercept(t, addr, "LOCK.TOKEN", takeOver))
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
