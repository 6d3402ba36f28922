package process

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/tests/freeport"
)

// NewProxy returns a `redfence proxy` for the nodes at addr, without starting it. It has no Raft and no Dir, and is no member of a Cluster.
func NewProxy(tb testing.TB, addr string, flags ...string) *Node {
	tb.Helper()
	ports := freeport.Addrs(tb, 5)
	p := &Node{tb: tb, ID: "the proxy at " + ports[0], Client: ports[0], HTTP: ports[1], Seats: ports[2:], Args: flags, proxyOf: addr}
	tb.TempDir() // cleanups run in reverse order, and that of the proxy reads its log there
	tb.Cleanup((&Cluster{tb: tb, Nodes: []*Node{p}}).close)
	return p
}

// StartProxy starts a proxy for all nodes, which prefers first, and waits until it is ready.
func (c *Cluster) StartProxy(first *Node, flags ...string) *Node {
	c.tb.Helper()
	addr := first.Client
	for _, n := range c.Others(first) {
		addr += "," + n.Client
	}
	p := NewProxy(c.tb, addr, flags...)
	p.Start()
	p.Ready()
	return p
}

// NodeOf waits until a proxy uses a node that it doesn't suspect, and returns that node. On a busy machine it need not be the preferred one.
func (c *Cluster) NodeOf(proxy *Node) *Node {
	c.tb.Helper()
	var at int
	Until(c.tb, proxy.ID+" has a node", func() bool {
		resp, err := http.Get("http://" + proxy.HTTP + "/metrics")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body) // the next poll tries again
		at = slices.IndexFunc(c.Nodes, func(n *Node) bool { return strings.Contains(string(text), `node="`+n.ID+"\"} 1\n") })
		return at >= 0
	})
	return c.Nodes[at]
}
