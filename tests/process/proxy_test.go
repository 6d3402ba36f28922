package process_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// strictLoad is clients of a proxy that tolerate no error, and no command that is lost or runs twice.
type strictLoad struct {
	t      *testing.T
	cycles atomic.Int64
	stop   context.CancelFunc
	done   sync.WaitGroup
}

func startStrictLoad(t *testing.T, p *process.Node, clients int) *strictLoad {
	ctx, stop := context.WithCancel(t.Context())
	l := &strictLoad{t: t, stop: stop}
	for i := range clients {
		l.done.Go(func() {
			conn, name := process.NewClient(append([]string{p.Client}, p.Seats...)[i%4]), fmt.Sprint(p.Client, "/", i)
			defer conn.Close()
			for want := int64(1); ctx.Err() == nil; want++ {
				sent := context.Background()
				took, count := conn.SetNX(sent, name, want, time.Hour), conn.Incr(sent, name+"/count")
				if freed := conn.Eval(sent, release, []string{name}, want); !took.Val() || count.Val() != want || freed.Val() != int64(1) {
					t.Errorf("cycle %d through %s:\n%v\n%v\n%v", want, p.ID, took, count, freed)
					return
				}
				l.cycles.Add(1)
			}
		})
	}
	return l
}

// goesOn waits for more cycles.
func (l *strictLoad) goesOn() {
	l.t.Helper()
	before := l.cycles.Load()
	process.Until(l.t, "the clients of the proxy are served", func() bool { return l.cycles.Load() > before+50 })
}

func (l *strictLoad) finish() {
	l.stop()
	l.done.Wait()
}

// TestProxyHidesRestarts checks that clients without retries notice neither a rolling restart, nor a kill or a pause of the proxy's node.
func TestProxyHidesRestarts(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	p := c.StartProxy(c.Nodes[0])
	load := startStrictLoad(t, p, 8)
	defer load.finish()
	load.goesOn()
	for _, n := range c.Nodes {
		check(t, n.Terminate())
		load.goesOn()
		n.Start()
		n.Ready()
	}
	n := c.NodeOf(p)
	n.Kill()
	load.goesOn()
	n.Start()
	n.Ready()
	n = c.NodeOf(p)
	n.Stop()
	load.goesOn()
	n.Continue()
	load.goesOn()
	if log := p.Log(); !strings.Contains(log, "moved to another node") || !strings.Contains(log, " cause=") {
		t.Error("the log has no move with its cause")
	}
	if counter(t, p, "redfence_proxy_resent_commands_total") == 0 {
		t.Error("no command was resent")
	}
}

// TestProxyBeforeOldNodes checks that a proxy names the cure and runs nothing while the nodes have 0.7.0, and serves after their upgrade.
func TestProxyBeforeOldNodes(t *testing.T) {
	t.Parallel()
	const cure = "upgrade the nodes"
	c := startReleased(t, process.RefusedRelease)
	p := process.NewProxy(t, c.Nodes[0].Client+","+c.Nodes[1].Client+","+c.Nodes[2].Client)
	p.Start()
	process.Until(t, "the proxy listens", func() bool { return readiness(p) != noAnswer })
	unselected := holdAt(t, p)
	fmt.Fprint(unselected, "SELECT 1\r\n")
	process.Until(t, "/readyz names the cure for each node", func() bool { return strings.Count(readiness(p), cure) == len(c.Nodes) })
	h := holdAt(t, p)
	process.Until(t, "an error names the cure", func() bool {
		fmt.Fprint(h, "INCR refused\r\n")
		got, err := resptest.Read(h.replies)
		if !strings.HasPrefix(got.Raw, "-CLUSTERDOWN") {
			t.Fatalf("INCR before the upgrade: %q, %v", got.Raw, err)
		}
		return strings.Contains(got.Text, cure)
	})
	driver := process.NewClient(p.Client) // it ignores an error to its HELLO
	defer driver.Close()
	if err := driver.Incr(t.Context(), "refused").Err(); !redis.HasErrorPrefix(err, "CLUSTERDOWN") {
		t.Errorf("INCR of a driver before the upgrade: %v", err)
	}
	process.Until(t, "the log names the cure", func() bool { return strings.Contains(p.Log(), cure) })
	upgradeAtOnce(c)
	p.Ready()
	fmt.Fprint(unselected, "INCR refused\r\nQUIT\r\n")
	if got, _ := io.ReadAll(unselected); !bytes.HasPrefix(got, []byte("-CLUSTERDOWN")) || bytes.Count(got, []byte("\n")) != 1 {
		t.Errorf("a connection whose SELECT was refused got %q, want that error and its end", got)
	}
	if n, err := p.Redis().Incr(t.Context(), "refused").Result(); n != 1 {
		t.Errorf("the first INCR after the upgrade: %d, %v", n, err)
	}
}

// TestOldProxyIsRefused checks that a proxy of 0.7.0 runs nothing, and that its clients and the node's log name the cure.
func TestOldProxyIsRefused(t *testing.T) {
	t.Parallel()
	const cure = "upgrade the proxy"
	n := process.Start(t, 1).Nodes[0]
	old := process.NewProxy(t, n.Client)
	old.Bin = process.Released(t, process.RefusedRelease)
	old.Start()
	old.Ready()
	for _, command := range []string{"INCR refused", "SUBSCRIBE news"} {
		h := holdAt(t, old)
		fmt.Fprint(h, command+"\r\n")
		if got, err := resptest.Read(h.replies); !strings.Contains(got.Raw, cure+": not executed") {
			t.Errorf("%s: got %q, %v", command, got.Raw, err)
		}
	}
	awaitLog(t, n, cure)
	if got := run(t, n.Redis(), "exists refused"); got != "0" {
		t.Errorf("EXISTS returns %s after a refused write", got)
	}
}

// TestProxyIsKilled checks that the death of a proxy ends its waits, and that all locks stay: the holders may still work.
func TestProxyIsKilled(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 1)
	n, p := c.Nodes[0], c.StartProxy(c.Nodes[0])
	plain := hold(t, &process.Cluster{Nodes: []*process.Node{p}})
	token := holdAt(t, p).take("ephemeral", 600_000)
	check(t, p.Redis().Do(t.Context(), "LOCK.ACQUIRE", "native", "owner", 600_000).Err())
	proxied, direct := waitFor(t, p, "native", "proxied", 1), waitFor(t, n, "native", "direct", 2)
	p.Kill()
	if got := <-proxied; got.err == nil {
		t.Error("the wait through the proxy ended with a grant")
	}
	process.Until(t, "the proxy's waiter has left", func() bool { return waiting(n, "native") == 1 })
	p.Start()
	p.Ready()
	if again := holdAt(t, p).take("ephemeral", 600_000); again != token {
		t.Errorf("the ephemeral lock has the token %q after the restart, and had %q", again, token)
	}
	again := process.NewClient(p.Client)
	defer again.Close()
	if freed, err := again.Do(t.Context(), "LOCK.RELEASE", "native", "owner").Int(); freed != 1 {
		t.Fatalf("the owner's release through the next proxy: %d, %v", freed, err)
	}
	check(t, (<-direct).err)
	plain.check(t, n)
}

// TestProxyKeepsEphemeralLock checks that a pause of a node ends its watches of locks, but not a connection with an ephemeral lock.
func TestProxyKeepsEphemeralLock(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	p := c.StartProxy(c.Nodes[0])
	var h, subscriber *holder
	var n *process.Node
	var name, token string
	process.Until(t, "both connections are on the proxy's node", func() bool {
		moves := proxyMoves(t, p)
		name, h, subscriber = fmt.Sprint("door", moves), holdAt(t, p), holdAt(t, p)
		token = h.take(name, 600_000)
		fmt.Fprint(subscriber, "LOCK.WATCH gate\r\n")
		_, err := resptest.Read(subscriber.replies)
		n = c.NodeOf(p)
		return err == nil && proxyMoves(t, p) == moves
	})
	n.Stop()
	check(t, subscriber.SetReadDeadline(time.Now().Add(process.Wait)))
	if _, err := io.ReadAll(subscriber.replies); err != nil {
		t.Errorf("the watch on the paused node: %v, want its end", err)
	}
	check(t, p.Redis().Set(t.Context(), "elsewhere", 1, 0).Err())
	n.Continue()
	n.Ready()
	if again := h.take(name, 600_000); again != token {
		t.Errorf("the token is %q after the pause, and was %q", again, token)
	}
	h.Close()
	process.Until(t, "the lock ends with its connection", isFree(p, name))
}

func proxyMoves(t *testing.T, p *process.Node) (sum int) {
	for _, cause := range []string{"down", "silent", "unready", "preferred"} {
		sum += counter(t, p, `redfence_proxy_moves_total{cause="`+cause+`"}`)
	}
	return sum
}

// TestProxyServesAfterSIGTERM checks that a proxy serves old and new clients, and at its limit closes a wait without an error and exits with 0.
func TestProxyServesAfterSIGTERM(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 1)
	n, p := c.Nodes[0], c.StartProxy(c.Nodes[0])
	check(t, p.Redis().Do(t.Context(), "LOCK.ACQUIRE", "door", "owner", 600_000).Err())
	h := holdAt(t, p)
	fmt.Fprint(h, "LOCK.ACQUIRE door waiter 600000 WAIT 600000\r\n")
	process.Until(t, "the waiter is queued", func() bool { return waiting(n, "door") == 1 })
	exit := make(chan error, 1)
	go func() { exit <- p.Terminate() }()
	process.Until(t, "the proxy is unready", func() bool { return strings.Contains(readiness(p), "shutting down") })
	late := process.NewClient(p.Client)
	defer late.Close()
	check(t, late.Incr(t.Context(), "count").Err())
	check(t, <-exit)
	if got, err := io.ReadAll(h); len(got) > 0 || err != nil {
		t.Errorf("the wait got %q, %v", got, err)
	}
	process.Until(t, "the waiter has left", func() bool { return waiting(n, "door") == 0 })
}

// TestProxiesThroughRollingUpgrade runs a proxy of the previous release and one of this version while the nodes are upgraded, and kills a
// node afterwards.
func TestProxiesThroughRollingUpgrade(t *testing.T) {
	t.Parallel()
	c := startReleased(t, process.PreviousRelease)
	old := process.NewProxy(t, c.Nodes[0].Client+","+c.Nodes[1].Client+","+c.Nodes[2].Client)
	old.Bin = process.Released(t, process.PreviousRelease)
	old.Start()
	old.Ready()
	proxies := []*process.Node{old, c.StartProxy(c.Nodes[0])}
	var loads []*strictLoad
	for _, p := range proxies {
		load := startStrictLoad(t, p, 4)
		defer load.finish()
		loads = append(loads, load)
	}
	serve := func() {
		for i, p := range proxies {
			loads[i].goesOn()
			news := p.Redis().Subscribe(t.Context(), "news")
			process.Until(t, "a message arrives", func() bool {
				check(t, p.Redis().Publish(t.Context(), "news", "x").Err())
				got, _ := news.ReceiveTimeout(t.Context(), time.Second) // a pinned subscriber may have to reconnect
				_, arrived := got.(*redis.Message)
				return arrived
			})
			check(t, news.Close())
		}
	}
	for _, n := range c.Nodes {
		serve()
		check(t, n.Terminate())
		n.Bin = ""
		n.Start()
		c.Ready()
	}
	c.NodeOf(old).Kill()
	serve()
}

// TestProxyTLSToNodes checks TLS and mTLS to a node, the reason for each refusal, and that SIGHUP reloads the CA.
func TestProxyTLSToNodes(t *testing.T) {
	t.Parallel()
	ca, files := certified(t)
	_, foreign := certified(t)
	mine := must(ca.Issue("proxy", time.Hour))
	start := func(flags ...string) string {
		c, addr := process.New(t, 1, append(flags, "--tls-cert-file", files.Cert, "--tls-key-file", files.Key)...), freeport.Addrs(t, 1)[0]
		n := c.Nodes[0]
		n.Args = append(n.Args, "--listen", n.Client+",tls://"+addr)
		n.Start()
		n.Ready()
		return "tls://" + addr
	}
	proxy := func(addr, refusal string, flags ...string) *process.Node {
		p := process.NewProxy(t, addr, flags...)
		p.Start()
		process.Until(t, "/readyz has "+refusal, func() bool { return strings.Contains(readiness(p), refusal) })
		return p
	}
	serves := func(p *process.Node) {
		p.Ready()
		sockets := map[string]bool{}
		process.Until(t, "a client gets the socket of an earlier one", func() bool {
			conn := process.NewClient(p.Client)
			defer conn.Close()
			check(t, conn.Incr(t.Context(), "count").Err())
			addr := must(conn.ClientInfo(t.Context()).Result()).Addr
			reused := sockets[addr]
			sockets[addr] = true
			return reused
		})
	}
	p := proxy(start(), "unknown authority", "--cacert", foreign.CA)
	check(t, os.WriteFile(foreign.CA, must(os.ReadFile(files.CA)), 0o600))
	p.Hangup()
	serves(p)

	mutual := start("--tls-client-ca-file", files.CA)
	proxy(mutual, "certificate required", "--cacert", files.CA).Kill()
	serves(proxy(mutual, "", "--cacert", files.CA, "--cert", mine.Cert, "--key", mine.Key))
}

// TestProxyPorts checks a proxy's own ports: mTLS, a Unix socket, seats and HTTP.
func TestProxyPorts(t *testing.T) {
	t.Parallel()
	_, files := certified(t)
	dir := must(os.MkdirTemp("", "proxy")) // that of the test may be too long for a socket
	defer os.RemoveAll(dir)
	n, secured, socket := process.Start(t, 1).Nodes[0], freeport.Addrs(t, 1)[0], filepath.Join(dir, "socket")
	p := process.NewProxy(t, n.Client, "--listen", "tls://"+secured, "--unix-socket", socket,
		"--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--tls-client-ca-file", files.CA)
	p.Start()
	p.Ready()
	incr := func(network, addr, key string, config *tls.Config) *redis.IntCmd {
		conn := redis.NewClient(&redis.Options{Network: network, Addr: addr, TLSConfig: config, MaxRetries: -1, ReadTimeout: process.Wait})
		t.Cleanup(func() { conn.Close() })
		return conn.Incr(t.Context(), key)
	}
	if got := incr("tcp", secured, "a", must(secure.Outgoing(secure.Files{CA: files.CA}))); got.Err() == nil {
		t.Error("a client without a certificate was served")
	}
	if got := fmt.Sprint(incr("tcp", secured, "a", must(secure.Outgoing(files))), incr("unix", socket, "a", nil),
		incr("tcp", p.Seats[1], "b", nil), incr("tcp", n.Seats[1], "b", nil)); got != "incr a: 1 incr a: 2 incr b: 1 incr b: 2" {
		t.Errorf("by TLS, the socket, a seat, and the node's own seat: %s", got)
	}
	process.Until(t, "/metrics has three clients", func() bool { return counter(t, p, "redfence_proxy_clients") == 3 })
	n.Kill()
	process.Until(t, "/readyz names the node", func() bool { return strings.Contains(readiness(p), n.Client) })
	page(t, "http://"+p.HTTP+"/healthz")
	n.Start()
	p.Ready()
	check(t, p.Terminate())
	if _, err := os.Stat(socket); err == nil {
		t.Error("the socket's file outlives the proxy")
	}
}
