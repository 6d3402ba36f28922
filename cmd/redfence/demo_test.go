package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/tests/freeport"
)

// demoRun is a running redfence demo.
type demoRun struct {
	cmd   *exec.Cmd
	Nodes []struct {
		Node, Client, HTTP, Log string
		Leader                  bool
		PID                     int
	}
}

// startDemo starts the binary that the scripts use, and waits until its nodes are ready.
func startDemo(t *testing.T) *demoRun {
	t.Helper()
	_, port, _ := net.SplitHostPort(freeport.Addrs(t, 1)[0])
	d := &demoRun{cmd: exec.Command("redfence", "demo", "--json", "--port", port)}
	d.cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir(), settings.PasswordVariable+"=not-for-the-demo")
	d.cmd.Stderr = os.Stderr
	out, err := d.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.cmd.Process.Kill() })
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(line, d); err != nil || len(d.Nodes) != 3 {
		t.Fatalf("%s: %v", line, err)
	}
	return d
}

// checkGone waits until no node runs.
func (d *demoRun) checkGone(t *testing.T) {
	t.Helper()
	for _, n := range d.Nodes {
		if left := retry(func() (string, bool) {
			conn, err := net.Dial("tcp", n.Client)
			if err != nil {
				return "", true
			}
			conn.Close()
			return n.Client, false
		}); left != "" {
			t.Errorf("%s still listens on %s", n.Node, left)
		}
	}
}

// TestDemo checks that a demo has locks and waiters, that they survive their leader, and that nothing is left after Ctrl-C.
func TestDemo(t *testing.T) {
	d := startDemo(t)
	follower := d.Nodes[0]
	for _, n := range d.Nodes {
		if n.Leader {
			if err := syscall.Kill(n.PID, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
		} else {
			follower = n
		}
	}
	t.Setenv(settings.AddrVariable, follower.Client)
	if got := retryOutput(t, "in this order", "explain", "door"); !strings.Contains(got, "door is held by") {
		t.Errorf("nobody waits for the door:\n%s", got)
	}
	checkSessionsAndRedlock(t, follower.Client)
	if err := d.cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := d.cmd.Wait(); err != nil {
		t.Errorf("after Ctrl-C: %v", err)
	}
	d.checkGone(t)
	if folder := filepath.Dir(filepath.Dir(follower.Log)); !isGone(folder) {
		t.Errorf("%s is left", folder)
	}
}

// checkSessionsAndRedlock waits until a demo has a session and a lock on the seats, each with its client and user.
func checkSessionsAndRedlock(t *testing.T, addr string) {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: addr, Protocol: 2})
	defer func() { _ = c.Close() }()
	for want, command := range map[string][]any{
		`client-name scheduler .* user billing`:                   {"SESSION.LIST"},
		`client-name invoicer .* user billing through seat ports`: {"LOCK.INFO", "invoices"},
	} {
		pattern := regexp.MustCompile(want)
		got := retry(func() (string, bool) {
			text := fmt.Sprint(c.Do(t.Context(), command...).Result())
			return text, pattern.MatchString(text)
		})
		if !pattern.MatchString(got) {
			t.Errorf("%v returns %s, want %s", command, got, want)
		}
	}
}

func isGone(path string) bool {
	_, err := os.Stat(path)
	return os.IsNotExist(err)
}

// TestDemoKilled checks that the nodes end with a demo that can't end them.
func TestDemoKilled(t *testing.T) {
	d := startDemo(t)
	if err := d.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = d.cmd.Wait()
	d.checkGone(t)
}
