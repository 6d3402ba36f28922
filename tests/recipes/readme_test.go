package recipes_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

// readmeProgram writes the README's program in a language to file, with the port of addr, and returns file.
func readmeProgram(t *testing.T, language, file, addr string) string {
	t.Helper()
	_, port, _ := strings.Cut(addr, ":")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(blocks(t, "README.md", language), "6379", port)), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// scripts return the command lines of the README's programs that read the token by LOCK.TOKEN.
var scripts = map[string]func(t *testing.T, addr string) (interpreter, file string){
	"Python": func(t *testing.T, addr string) (string, string) {
		return drivers.Python(t), readmeProgram(t, "python", filepath.Join(t.TempDir(), "lock.py"), addr)
	},
	"Node": func(t *testing.T, addr string) (string, string) {
		return "node", readmeProgram(t, "js", filepath.Join(drivers.NodeDir(t), "lock.mjs"), addr)
	},
}

// readmeCommands returns the README's commands that begin with prefix, one a line.
func readmeCommands(t *testing.T, prefix string) string {
	t.Helper()
	return strings.Join(pageCommands(t, "README.md", prefix), "\n")
}

// TestReadmeGo builds the README's Go program in a new module, by the README's commands. The program must take the lock, and must
// exit with the reason when there is no server.
func TestReadmeGo(t *testing.T) {
	t.Parallel()
	node, dir := process.Start(t, 1).Nodes[0], t.TempDir()
	readmeProgram(t, "go", filepath.Join(dir, "main.go"), node.Client)
	commands := strings.ReplaceAll(readmeCommands(t, "go mod"), "/path/to/clone", quoted(testenv.Root(t)))
	build := exec.Command("sh", "-ec", commands+"\ngo build -o app")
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

// TestReadmeInstall runs the README's go install in the repository.
func TestReadmeInstall(t *testing.T) {
	bin := t.TempDir()
	install := exec.Command("sh", "-ec", readmeCommands(t, "go install")+"\n\"$GOBIN/redfence\" version")
	install.Dir, install.Env = testenv.Root(t), append(os.Environ(), "GOBIN="+bin)
	if out, err := install.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestReadmeScripts runs the README's other programs, with the address of a node under test.
func TestReadmeScripts(t *testing.T) {
	node := process.Start(t, 1).Nodes[0].Client
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			interpreter, file := script(t, node)
			run(t, node, "", interpreter, file)
		})
	}
}

// TestReadmeAfterAPause checks that a program whose lock has gone to a successor before it reads its token stops without a token.
func TestReadmeAfterAPause(t *testing.T) {
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			node := process.Start(t, 1).Nodes[0]
			addr := intercept(t, node.Client, "LOCK.TOKEN", func() {
				node.Redis().Del(t.Context(), "door")
				node.Redis().SetNX(t.Context(), "door", "successor", time.Minute)
			})
			out, err := exec.Command(script(t, addr)).CombinedOutput()
			if err == nil || well.Match(out) || !bytes.Contains(out, []byte("the lease has expired")) {
				t.Errorf("the program must stop without a token: %v\n%s", err, out)
			}
			if owner := node.Redis().Get(t.Context(), "door").Val(); owner != "successor" {
				t.Errorf("the lock belongs to %q, want the successor", owner)
			}
		})
	}
}

// intercept returns the address of a proxy of target, which calls before ahead of each request that contains command.
func intercept(t *testing.T, target, command string, before func()) string {
	t.Helper()
	l, err := net.Listen("tcp", freeport.Addrs(t, 1)[0])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		defer server.Close()
		go func() { _, _ = io.Copy(client, server) }()
		for request := make([]byte, 64<<10); err == nil; {
			var n int
			if n, err = client.Read(request); err != nil {
				return
			}
			if bytes.Contains(request[:n], []byte(command)) {
				before()
			}
			_, err = server.Write(request[:n])
		}
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go forward(client)
		}
	}()
	return l.Addr().String()
}
