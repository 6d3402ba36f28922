package process_test

import (
	"encoding/csv"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

var withHAProxy = flag.Bool("haproxy", false, "run nodes behind the HAProxy configuration of the manual")

// balancer is HAProxy with the configuration of docs/connecting.md, in front of three nodes.
type balancer struct {
	t            *testing.T
	front, stats string
	probesHang   atomic.Bool // health checks get no answer
}

func startBalancer(t *testing.T, c *process.Cluster) *balancer {
	page, err := os.ReadFile("../../docs/connecting.md")
	if err != nil {
		t.Fatal(err)
	}
	addrs := freeport.Addrs(t, 2)
	b := &balancer{t: t, front: addrs[0], stats: addrs[1]}
	config := strings.Replace(string(regexp.MustCompile(`(?s)listen redfence\n.*?\n\n`).Find(page)), "bind :6379", "bind "+b.front, 1)
	for i, n := range c.Nodes {
		config = strings.Replace(config, fmt.Sprintf("10.0.0.%d:6379", i+1), n.Client+" port "+b.relayProbes(n), 1)
	}
	config += "listen stats\n mode http\n bind " + b.stats + "\n stats uri /\n timeout connect 1m\n timeout client 1m\n timeout server 1m\n"
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(testenv.Program(t, "haproxy"), "-db", "-f", file)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), testenv.ChildAttr()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	for _, n := range c.Nodes {
		b.await(n, "UP")
	}
	return b
}

// relayProbes returns a port that leads to the HTTP port of a node.
func (b *balancer) relayProbes(n *process.Node) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.HTTP})
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if b.probesHang.Load() {
			<-r.Context().Done()
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	b.t.Cleanup(relay.Close)
	_, port, _ := net.SplitHostPort(relay.Listener.Addr().String())
	return port
}

// await waits until HAProxy has a node in a state, UP or DOWN.
func (b *balancer) await(n *process.Node, state string) {
	b.t.Helper()
	process.Until(b.t, n.ID+" is "+state, func() bool {
		resp, err := http.Get("http://" + b.stats + "/;csv")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		rows, _ := csv.NewReader(resp.Body).ReadAll()
		return slices.ContainsFunc(rows, func(row []string) bool { return row[1] == n.ID && row[slices.Index(rows[0], "status")] == state })
	})
}

// connect returns one connection through HAProxy, and the name of its node.
func (b *balancer) connect() (*redis.Conn, string) {
	b.t.Helper()
	client := process.NewClient(b.front)
	b.t.Cleanup(func() { client.Close() })
	conn := client.Conn()
	info, err := conn.Info(b.t.Context()).Result()
	if err != nil {
		b.t.Fatal(err)
	}
	return conn, regexp.MustCompile(`node_id:(\w+)`).FindStringSubmatch(info)[1]
}

// useAllConnections opens connections to a node until it refuses one.
func useAllConnections(t *testing.T, n *process.Node) {
	for {
		conn, err := net.Dial("tcp", n.Client)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		first := make([]byte, 1)
		_, _ = io.WriteString(conn, "PING\r\n")
		if _, err := conn.Read(first); err != nil || first[0] != '+' {
			return
		}
	}
}

// Whatever fails the health check of a live node, its holder keeps the connection and its EPHEMERAL lock.
func TestHolderBehindHAProxy(t *testing.T) {
	if !*withHAProxy {
		t.Skip("make balancer runs it")
	}
	for name, fault := range map[string]func(*balancer, *process.Cluster, *process.Node){
		"full": func(b *balancer, _ *process.Cluster, n *process.Node) {
			useAllConnections(b.t, n)
			b.await(n, "DOWN")
			if _, node := b.connect(); node == n.ID {
				b.t.Error("a new client has reached the full node")
			}
		},
		"probes time out": func(b *balancer, _ *process.Cluster, n *process.Node) {
			b.probesHang.Store(true)
			b.await(n, "DOWN")
		},
		"hangs": func(b *balancer, _ *process.Cluster, n *process.Node) {
			n.Stop()
			b.await(n, "DOWN")
			n.Continue()
			b.await(n, "UP")
		},
		"transfer and election": func(b *balancer, c *process.Cluster, n *process.Node) {
			other := c.Others(n)[0]
			process.Until(b.t, other.ID+" leads", func() bool {
				return c.Leader() == other || exec.Command(process.Binary(b.t), "cluster", "transfer-leader", other.ID, "--addr", other.Client).Run() == nil
			})
			other.Kill()
			b.await(other, "DOWN")
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := process.Start(t, 3, "--maxclients", "20")
			b := startBalancer(t, c)
			holder, node := b.connect()
			id, err := holder.ClientID(t.Context()).Result()
			if err != nil {
				t.Fatal(err)
			}
			if err := holder.Do(t.Context(), "LOCK.ACQUIRE", "door", "holder", 600_000, "EPHEMERAL").Err(); err != nil {
				t.Fatal(err)
			}
			fault(b, c, c.Nodes[slices.IndexFunc(c.Nodes, func(n *process.Node) bool { return n.ID == node })])
			if now, err := holder.ClientID(t.Context()).Result(); err != nil || now != id {
				t.Fatalf("the holder has lost connection %d: %d, %v", id, now, err)
			}
			if held, err := holder.Exists(t.Context(), "door").Result(); err != nil || held != 1 {
				t.Errorf("the holder has lost its lock: %d, %v", held, err)
			}
		})
	}
}
