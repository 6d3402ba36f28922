package compat_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/prometheus"
)

var (
	onCall         = flag.Bool("oncall", false, "run TestOnCall (make compat-oncall)")
	unchangedAlert = flag.Bool("unchanged-alert", false, "wait the six minutes of RedfenceLockStuck in TestOnCall")
)

// onCallLimit is the lease of the locks, and the life of the programs.
const onCallLimit = 15 * time.Minute

// appHost is a network namespace with a host name and a proxy.
type appHost struct {
	name       string
	namespaces []*os.File
	proxy      *process.Node
}

func threadNamespaces(t *testing.T) (files []*os.File) {
	for _, kind := range []string{"net", "uts"} {
		f, err := os.Open("/proc/thread-self/ns/" + kind)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		files = append(files, f)
	}
	return files
}

// inside calls do on a thread that is in the host's namespaces, which sockets and child processes inherit.
func (h *appHost) inside(t *testing.T, do func()) {
	enter := func(namespaces []*os.File) {
		for _, f := range namespaces {
			if err := unix.Setns(int(f.Fd()), 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	runtime.LockOSThread()
	outside := threadNamespaces(t)
	enter(h.namespaces)
	do()
	enter(outside)
	runtime.UnlockOSThread()
}

// startAppHost starts a host on which the nodes have their usual addresses, and its proxy.
func startAppHost(t *testing.T, name string, nodes []*process.Node) *appHost {
	h := &appHost{name: name}
	h.inside(t, func() {
		if unix.Unshare(unix.CLONE_NEWNET|unix.CLONE_NEWUTS) != nil {
			testenv.Missing(t, "root, to create hosts")
		}
		h.namespaces = threadNamespaces(t)
		if err := errors.Join(unix.Sethostname([]byte(name)), exec.Command("ip", "link", "set", "lo", "up").Run()); err != nil {
			t.Fatal(err)
		}
		var addrs []string
		for _, n := range nodes {
			ln, err := net.Listen("tcp", n.Client)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { ln.Close() })
			go forwardOutside(ln)
			addrs = append(addrs, n.Client)
		}
		h.proxy = process.NewProxy(t, strings.Join(addrs, ","))
		h.proxy.Start()
	})
	return h
}

// forwardOutside passes the connections of a host's listener to the same address in the test's namespace.
func forwardOutside(ln net.Listener) {
	for in, err := ln.Accept(); err == nil; in, err = ln.Accept() {
		go func() {
			defer in.Close()
			out, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(out, in) // any end closes both
				out.Close()
			}()
			_, _ = io.Copy(in, out)
		}()
	}
}

// stuckLock is a library's lock with a holder on one host and a waiter on the other.
type stuckLock struct {
	chain          *toolchain
	library, how   string
	holder, waiter stepper
	hosts          [2]*appHost
}

func (l *stuckLock) name() string { return "stuck:" + l.chain.name }

func (l *stuckLock) start(t *testing.T) {
	run, err := l.chain.prepare(t)
	if err != nil {
		testenv.Missing(t, err.Error())
	}
	for i, s := range []*stepper{&l.holder, &l.waiter} {
		cmd := run(l.library, "redis://"+l.hosts[i].proxy.Client, l.name(), "steps")
		cmd.Env = append(cmd.Environ(), "DEFAULT_SETTINGS=1")
		l.hosts[i].inside(t, func() { *s = startStepper(t, cmd, onCallLimit) })
	}
	l.holder.acquire(onCallLimit)
	go func() {
		for c, err := l.waiter.exchange("wait", onCallLimit.Milliseconds()); err == nil && !c.ok; { // some give up after a while
			c, err = l.waiter.exchange("wait")
		}
	}()
}

// isNamed reports whether redfence explain names both processes.
func (l *stuckLock) isNamed(t *testing.T, n *process.Node) bool {
	type client struct {
		Host string `json:"proxy-host"`
		PID  string `json:"client-pid"`
		How  string
	}
	var got struct {
		client
		Contention struct{ Waiters []client }
	}
	if err := json.Unmarshal([]byte(operate(t, n, "explain", "--json", l.name())), &got); err != nil {
		t.Fatal(err)
	}
	pid := func(s stepper) string { return strconv.Itoa(s.cmd.Process.Pid) }
	want := fmt.Sprint(client{l.hosts[0].name, pid(l.holder), ""}, []client{{l.hosts[1].name, pid(l.waiter), l.how}})
	return fmt.Sprint(got.client, got.Contention.Waiters) == want
}

func operate(t *testing.T, n *process.Node, args ...string) string {
	cmd := exec.Command(process.Binary(t), append(args, "--addr", n.Client)...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(args, err)
	}
	return string(out)
}

// alertRules returns a file with the shipped rules, in which RedfenceLockStuck fires within seconds unless -unchanged-alert is set.
func alertRules(t *testing.T) string {
	const shipped, slow, quick = "../../deploy/alerts.yaml", "oldest_wait_seconds) > 300\n        for: 1m", "oldest_wait_seconds) > 5\n        for: 2s"
	rules, err := os.ReadFile(shipped)
	if err != nil || !strings.Contains(string(rules), slow) {
		t.Fatalf("%s lacks %q: %v", shipped, slow, err)
	}
	if *unchangedAlert {
		return shipped
	}
	file := t.TempDir() + "/alerts.yaml"
	if err := os.WriteFile(file, []byte(strings.Replace(string(rules), slow, quick, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestOnCall: see README.md.
func TestOnCall(t *testing.T) {
	if !*onCall {
		t.Skip("make compat-oncall runs it")
	}
	c := process.Start(t, 3)
	leader := c.Leader()
	nodes := append([]*process.Node{leader}, c.Others(leader)...)
	monitor := prometheus.Start(t, alertRules(t), nodes)
	a, b := startAppHost(t, "app-1", nodes), startAppHost(t, "app-2", nodes)
	process.Until(t, "status lists both proxies", func() bool { return strings.Count(operate(t, nodes[1], "status"), "\napp-") == 2 })
	locks := []*stuckLock{
		{chain: java, library: "Redisson RLock", how: "subscribes", hosts: [...]*appHost{a, b}},
		{chain: python, library: "redis-py 8 Lock", how: "polls", hosts: [...]*appHost{b, a}},
		{chain: node, library: "redlock 5/ioredis 5", how: "polls", hosts: [...]*appHost{a, b}},
		{chain: php, library: "Symfony Lock/php-redis", how: "polls", hosts: [...]*appHost{b, a}},
	}
	for _, l := range locks {
		l.start(t)
	}
	leader.Kill()
	for _, l := range locks {
		process.Until(t, l.library+" waits, and its holder renews", func() bool {
			var lock struct {
				Held int64 `json:"held-ms"`
			}
			_ = json.Unmarshal([]byte(operate(t, nodes[1], "explain", "--json", l.name())), &lock) // isNamed checks it
			return lock.Held > 2000 && l.holder.ask("extend").ok
		})
		l.holder.signal(unix.SIGSTOP)
	}
	for began := time.Now(); ; <-time.After(time.Second) {
		if firing, _ := monitor.Query(`ALERTS{alertname="RedfenceLockStuck", alertstate="firing"}`); len(firing) == 1 {
			t.Logf("RedfenceLockStuck fired %v after the holders hung", time.Since(began).Round(time.Second))
			break
		}
		if time.Since(began) > onCallLimit/2 {
			t.Fatal("RedfenceLockStuck doesn't fire")
		}
	}
	t.Logf("\n%s\n%s", operate(t, nodes[1], "status"), operate(t, nodes[1], "locks", "--waiting"))
	for _, l := range locks {
		t.Logf("\n%s", operate(t, nodes[2], "explain", l.name()))
		process.Until(t, "explain names the processes of "+l.library, func() bool { return l.isNamed(t, nodes[2]) })
	}
}
