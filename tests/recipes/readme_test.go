package recipes_test

import (
	"bytes"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/freeport"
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
		return installed(t, "RECIPES_PYTHON"), readmeProgram(t, "python", filepath.Join(t.TempDir(), "lock.py"), addr)
	},
	"Node": func(t *testing.T, addr string) (string, string) {
		return "node", readmeProgram(t, "js", filepath.Join(nodeFolder(t), "lock.mjs"), addr)
	},
}

// TestReadme runs each program of README.md, with the address of a node under test.
func TestReadme(t *testing.T) {
	node := process.Start(t, 1).Nodes[0].Client
	runGo(t, node, readmeProgram(t, "go", filepath.Join(goFolder(t), "main.go"), node))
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
