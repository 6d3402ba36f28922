package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/freeport"
)

// onFreePorts returns the settings of a cluster of one node.
func onFreePorts(t *testing.T) Config {
	const free = "127.0.0.1:0"
	c := DefaultConfig()
	c.DataDir, c.RaftListen = t.TempDir(), free
	c.Listen, c.Seats, c.SentinelListen, c.HTTPListen = []string{free}, []string{free}, []string{free}, []string{free}
	return c
}

func start(t *testing.T, c Config) *Node {
	t.Helper()
	n, err := Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() })
	if err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	return n
}

func gcPercent() int {
	percent := debug.SetGCPercent(100)
	debug.SetGCPercent(percent)
	return percent
}

// TestStopLeavesNothing checks that a node changes no setting of the process, and releases its goroutines, ports and directory.
func TestStopLeavesNothing(t *testing.T) {
	goroutines, procs, percent := runtime.NumGoroutine(), runtime.GOMAXPROCS(0), gcPercent()
	c, a := onFreePorts(t), freeport.Addrs(t, 5) // the kernel assigns these to no other socket between two starts
	c.Listen, c.Seats, c.SentinelListen, c.HTTPListen, c.RaftListen = a[:1], a[1:2], a[2:3], a[3:4], a[4]
	for _, stop := range []func(*Node) error{(*Node).Stop, (*Node).Close, (*Node).Stop} {
		n := start(t, c)
		if runtime.GOMAXPROCS(0) != procs || gcPercent() != percent {
			t.Errorf("GOMAXPROCS is %d and the GC percentage %d, were %d and %d", runtime.GOMAXPROCS(0), gcPercent(), procs, percent)
		}
		if err := errors.Join(stop(n), stop(n)); err != nil {
			t.Fatal(err)
		}
		if n.Start(t.Context()) == nil || n.WaitReady(t.Context()) == nil {
			t.Error("a stopped node starts again, or is ready")
		}
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(30 * time.Second); runtime.NumGoroutine() > goroutines; <-tick.C {
		if time.Now().After(deadline) {
			_ = pprof.Lookup("goroutine").WriteTo(t.Output(), 1)
			t.Fatalf("%d goroutines, were %d", runtime.NumGoroutine(), goroutines)
		}
	}
}

// TestFailureStopsTheNode checks that a node that fails closes its ports by itself, and that the process continues.
func TestFailureStopsTheNode(t *testing.T) {
	c, broken := onFreePorts(t), errors.New("disk: broken")
	c.Listen = freeport.Addrs(t, 1)
	var fatal func(error)
	c.ConfigureReplica = func(r *replica.Config) { fatal = r.Fatal }
	n := start(t, c)
	if err := n.Err(); err != nil {
		t.Fatal(err)
	}
	go fatal(broken)
	<-n.Done()
	if !errors.Is(n.Err(), broken) || !errors.Is(n.Stop(), broken) {
		t.Errorf("Err is %v, Stop returns %v", n.Err(), n.Stop())
	}
	if _, err := net.Dial("tcp", n.Addrs().Shared[0]); err == nil {
		t.Error("the shared port is still open")
	}
}

func TestWaitReadyNamesTheReason(t *testing.T) {
	c := onFreePorts(t)
	c.NodeID, c.Join = "n2", start(t, onFreePorts(t)).Addrs().HTTP[0] // not a raft port
	n, err := Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Close() }()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := n.WaitReady(ctx); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "cluster") {
		t.Errorf("got %v", err)
	}
}

func TestNodeThatHasNotStarted(t *testing.T) {
	n, err := New(onFreePorts(t))
	if err != nil {
		t.Fatal(err)
	}
	if a := n.Addrs(); a.Raft != "" || n.WaitReady(t.Context()) == nil || n.Stop() != nil || n.Err() != nil {
		t.Errorf("it has the addresses %v, is ready, or has failed", a)
	}
}

// TestNewRefuses has the settings that the flags of redfence serve can't produce.
func TestNewRefuses(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"--node-id":      func(c *Config) { *c = Config{} },
		"--listen":       func(c *Config) { c.Listen = []string{""} }, // net.Listen would open all interfaces
		"--seats":        func(c *Config) { c.Seats = []string{"6381"} },
		"--advertise":    func(c *Config) { c.Advertise = []string{"a b:1"} },
		"--cluster":      func(c *Config) { c.Cluster = []replica.Peer{{ID: "n1", Addr: "host"}} },
		"--log-store":    func(c *Config) { c.LogStore = "x" },
		"--redis-mode":   func(c *Config) { c.RedisMode = "x" },
		"two cluster":    func(c *Config) { c.ClusterSecrets = slices.Repeat([]string{"0123456789abcdef"}, 3) },
		"cluster secret": func(c *Config) { c.ClusterSecrets = []string{""} },
	} {
		c := onFreePorts(t)
		change(&c)
		if _, err := New(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error about %s", err, want)
		}
	}
}

// TestAdvertisedPorts checks that other nodes get addresses that they can dial.
func TestAdvertisedPorts(t *testing.T) {
	c := DefaultConfig()
	c.Listen, c.Seats, c.HTTPListen = []string{":0"}, []string{"127.0.0.1:0", "0.0.0.0:0"}, []string{"[::]:0"}
	c.Cluster = []replica.Peer{{ID: "n1", Addr: "db1.example:7379"}}
	p, err := openPorts(&c)
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	a := c.replicaConfig(c.Advertised(p.addrs()), nil).Addresses
	for addr, host := range map[string]string{a.Client: "db1.example:", a.Seats[0]: "127.0.0.1:", a.Seats[1]: "db1.example:", a.HTTP: "db1.example:"} {
		if !strings.HasPrefix(addr, host) || strings.HasSuffix(addr, ":0") {
			t.Errorf("advertised %s, want the host %s and the port that is open", addr, host)
		}
	}
}

// TestPortsNameTheirFlag checks the error of a port that can't be opened.
func TestPortsNameTheirFlag(t *testing.T) {
	used := start(t, onFreePorts(t)).Addrs().Shared
	for flag, change := range map[string]func(*Config){
		"listen":      func(c *Config) { c.Listen = used },
		"seats":       func(c *Config) { c.Seats = used },
		"http-listen": func(c *Config) { c.HTTPListen = used },
		"unix-socket": func(c *Config) { c.UnixSocket = filepath.Join(t.TempDir(), "no", "such", "directory") },
	} {
		c := onFreePorts(t)
		change(&c)
		if _, err := Start(t.Context(), c); err == nil || !strings.HasPrefix(err.Error(), "--"+flag+": ") {
			t.Errorf("--%s: %v", flag, err)
		}
	}
}

// TestUnreachableRaftPort checks the warning for a node that other machines should reach, and that listens on the loopback interface.
func TestUnreachableRaftPort(t *testing.T) {
	const local = "127.0.0.1:7379"
	cluster := []replica.Peer{{ID: "n1", Addr: "10.0.0.1:7379"}, {ID: "n2", Addr: "10.0.0.2:7379"}}
	for _, c := range []struct {
		Config
		warns bool
	}{
		{Config{RaftListen: local}, false},
		{Config{RaftListen: local, Join: "10.0.0.1:7379"}, true},
		{Config{RaftListen: "10.0.0.4:7379", Join: "10.0.0.1:7379"}, false},
		{Config{RaftListen: local, Join: local}, false},
		{Config{RaftListen: local, NodeID: "n1", Cluster: cluster}, true},
		{Config{RaftListen: ":7379", NodeID: "n1", Cluster: cluster}, false},
		{Config{RaftListen: local, NodeID: "n1", Cluster: cluster, RaftAdvertise: "10.0.0.1:7379"}, false}, // a tunnel leads here
	} {
		var log strings.Builder
		c.Log = slog.New(slog.NewTextHandler(&log, nil))
		c.warnIfUnreachable()
		if strings.Contains(log.String(), "--raft-listen") != c.warns {
			t.Errorf("%+v: logged %q", c.Config, &log)
		}
	}
}
