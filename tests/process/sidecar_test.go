package process_test

import (
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// socketPath returns a free path that is short enough for a Unix socket.
func socketPath(t *testing.T) string {
	dir := must(os.MkdirTemp("", "proxy"))
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir + "/socket"
}

// awaitLog waits until the log of a process has a text.
func awaitLog(t *testing.T, p *process.Node, text string) {
	t.Helper()
	process.Until(t, "the log has "+text, func() bool { return strings.Contains(p.Log(), text) })
}

// TestProxyFollowsItsCAFile checks that a proxy loads a new CA without a signal, and keeps it when the file is damaged.
func TestProxyFollowsItsCAFile(t *testing.T) {
	t.Parallel()
	_, files := certified(t)
	_, trusted := certified(t)
	n, addr := process.New(t, 1, "--tls-cert-file", files.Cert, "--tls-key-file", files.Key).Nodes[0], "tls://"+freeport.Addrs(t, 1)[0]
	n.Args = append(n.Args, "--listen", n.Client+","+addr)
	n.Start()
	p := process.NewProxy(t, addr, "--cacert", trusted.CA)
	p.Start()
	process.Until(t, "the proxy refuses the node", func() bool { return strings.Contains(readiness(p), "unknown authority") })
	check(t, os.Rename(files.CA, trusted.CA))
	p.Ready()
	check(t, os.WriteFile(trusted.CA, []byte("damaged"), 0o600))
	awaitLog(t, p, "failed to reload --cacert")
	fresh := process.NewClient(p.Client)
	defer fresh.Close()
	check(t, fresh.Incr(t.Context(), "count").Err())
}

// TestProxyListensOnIPv6 checks ports of 127.0.0.1 and localhost, one that is given for both families, and one that is taken on ::1.
func TestProxyListensOnIPv6(t *testing.T) {
	t.Parallel()
	onIPv6 := func(addr string) string { return strings.Replace(addr, "127.0.0.1", "[::1]", 1) }
	byName := func(addr string) string { return strings.Replace(addr, "127.0.0.1", "localhost", 1) }
	more := freeport.Addrs(t, 3)
	taken, both, absentNode := more[0], more[1], more[2]
	other, err := net.Listen("tcp", onIPv6(taken))
	if err != nil {
		t.Skip("NOT RUN: needs ::1:", err)
	}
	defer other.Close()
	n := process.Start(t, 1).Nodes[0]
	p := process.NewProxy(t, n.Client)
	p.Args = []string{
		"--listen", strings.Join([]string{p.Client, byName(p.Client), taken, both, onIPv6(both)}, ","),
		"--seats", p.Seats[0] + "," + byName(p.Seats[1]) + "," + p.Seats[2],
	}
	p.Start()
	p.Ready()
	incr := func(addr, key string) string {
		client := process.NewClient(addr)
		defer client.Close()
		return client.Incr(t.Context(), key).String()
	}
	got := []string{
		incr(onIPv6(p.Client), "a"), incr(taken, "a"), incr(onIPv6(both), "a"),
		incr(p.Seats[1], "b"), incr(onIPv6(p.Seats[1]), "b"), incr(onIPv6(p.Seats[2]), "b"),
	}
	if fmt.Sprint(got) != "[incr a: 1 incr a: 2 incr a: 3 incr b: 1 incr b: 2 incr b: 1]" {
		t.Errorf("three times on the shared port, twice on seat 2, and once on seat 3: %s", got)
	}
	if got := strings.Count(p.Log(), "another process has this port on ::1"); got != 1 {
		t.Errorf("%d warnings about a port that is taken", got)
	}

	beside := process.NewProxy(t, onIPv6(absentNode), "--listen", absentNode)
	beside.Start()
	awaitLog(t, beside, "proxy started")
	node, err := net.Listen("tcp", onIPv6(absentNode))
	if err != nil {
		t.Fatal("the proxy has taken the address of its node:", err)
	}
	node.Close()
}

// TestProxyNotifiesSystemd checks that a proxy reports its start once its ports are open, although no node runs.
func TestProxyNotifiesSystemd(t *testing.T) {
	t.Parallel()
	path := socketPath(t)
	manager := must(net.ListenPacket("unixgram", path))
	defer manager.Close()
	p := process.NewProxy(t, freeport.Addrs(t, 1)[0])
	p.Env = []string{"NOTIFY_SOCKET=" + path}
	p.Start()
	check(t, manager.SetReadDeadline(time.Now().Add(process.Wait)))
	message := make([]byte, 100)
	size, _, err := manager.ReadFrom(message)
	if string(message[:size]) != "READY=1" {
		t.Fatalf("systemd received %q: %v", message[:size], err)
	}
	for _, addr := range append([]string{p.Client, p.HTTP}, p.Seats...) {
		must(net.Dial("tcp", addr)).Close()
	}
}

// TestProxySocketMode checks that all users may open the socket, unless it would lend them a client certificate.
func TestProxySocketMode(t *testing.T) {
	t.Parallel()
	_, files := certified(t)
	modeOf := func(path string) os.FileMode { return must(os.Stat(path)).Mode().Perm() }
	plain := socketPath(t)
	defer must(net.Listen("unix", plain)).Close()
	for want, flags := range map[os.FileMode][]string{0o666: nil, modeOf(plain): {"--cert", files.Cert, "--key", files.Key}} {
		path := socketPath(t)
		p := process.NewProxy(t, "tls://"+freeport.Addrs(t, 1)[0], append(flags, "--unix-socket", path)...)
		p.Start()
		awaitLog(t, p, "proxy started")
		if got := modeOf(path); got != want {
			t.Errorf("with %v the mode is %o, want %o", flags, got, want)
		}
	}
}

// TestProxyEndsAtASecondSignal checks that a proxy whose shutdown waits for a command on a paused node can be ended at once.
func TestProxyEndsAtASecondSignal(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 1)
	n, p := c.Nodes[0], c.StartProxy(c.Nodes[0])
	h := holdAt(t, p)
	h.take("door", 600_000)
	n.Stop()
	fmt.Fprint(h, "INCR count\r\n")
	check(t, syscall.Kill(p.PID(), syscall.SIGTERM))
	awaitLog(t, p, "proxy stopping")
	if err := p.Terminate(); err == nil || strings.Contains(p.Log(), "proxy stopped") {
		t.Errorf("the proxy went on with its shutdown: %v", err)
	}
}
