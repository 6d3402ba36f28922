package topology

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/internal/address"
)

// View is a cluster as one of its nodes sees it.
type View struct {
	Self    string // the node that sees it
	Cluster string // id
	Master  string // the leader, or a node in its place; "" in no cluster
	Serves  bool   // the node has a leader, or had one a moment ago
	Term    uint64
	Index   uint64 // of the last committed entry
	Nodes   []Node // the master first, then by name
	Voters  int

	unready bool // see Directory.IsUnready
}

// Node is a member as Redis clients see it.
type Node struct {
	Name      string
	Raft      string // address
	Clients   []Endpoint
	Sentinels []Endpoint
	Up        bool
}

// Endpoint is an address that clients connect to.
type Endpoint struct {
	Host string
	Port int
	TLS  bool
}

// String returns host:port as Redis writes it, without brackets.
func (e Endpoint) String() string { return e.Host + ":" + strconv.Itoa(e.Port) }

// endpoints parses addresses of settings, and leaves out those that are no TCP ports.
func endpoints(addrs []string) (out []Endpoint) {
	for _, addr := range addrs {
		plain := address.Plain(addr)
		host, port, err := net.SplitHostPort(plain)
		number, numberErr := strconv.Atoi(port)
		if err == nil && numberErr == nil && host != "" && !strings.HasPrefix(plain, "unix:") {
			out = append(out, Endpoint{host, number, address.HasTLS(addr)})
		}
	}
	return out
}

// choose returns the endpoint for a client that speaks TLS or doesn't: one like its own connection, if there is one.
func choose(all []Endpoint, tls bool) (Endpoint, bool) {
	if len(all) == 0 {
		return Endpoint{}, false
	}
	return all[max(0, slices.IndexFunc(all, func(e Endpoint) bool { return e.TLS == tls }))], true
}

// NodeID returns 40 hex digits that name a port of a node, and stay the same over restarts. Every port of every node has its own, so that an
// operator sees whether a client's masters are really different ones. space is the keyspace of the port.
func NodeID(cluster, node string, space uint8) string {
	sum := sha1.Sum(fmt.Appendf(nil, "%s/%s/%d", cluster, node, space))
	return hex.EncodeToString(sum[:])
}

func (v *View) id(n *Node) string { return NodeID(v.Cluster, n.Name, 0) }

// add appends a node that clients can reach.
func (v *View) add(n Node, voter bool) {
	if voter {
		v.Voters++
	}
	if len(n.Clients) > 0 {
		v.Nodes = append(v.Nodes, n)
	}
}

// rank is lower for the master.
func (v *View) rank(n *Node) int {
	if n.Name == v.Master {
		return 0
	}
	return 1
}

// master returns the master, nil if there is none that clients can reach.
func (v *View) master() *Node {
	if len(v.Nodes) == 0 || v.Nodes[0].Name != v.Master {
		return nil
	}
	return &v.Nodes[0]
}

// For returns the view for a client that has connected to an address of this node. If the node has told others a loopback address though clients
// come from other machines, as one does that was started without a word about its address, they get the one that they have reached.
func (v *View) For(local string) *View {
	host, _, err := net.SplitHostPort(local)
	if ip := net.ParseIP(host); err != nil || ip == nil || ip.IsLoopback() {
		return v
	}
	for i := range v.Nodes {
		if v.Nodes[i].Name == v.Self {
			v.Nodes[i].Clients, v.Nodes[i].Sentinels = reached(v.Nodes[i].Clients, host), reached(v.Nodes[i].Sentinels, host)
		}
	}
	return v
}

func reached(all []Endpoint, host string) []Endpoint {
	all = slices.Clone(all)
	for i := range all {
		if ip := net.ParseIP(all[i].Host); ip != nil && ip.IsLoopback() {
			all[i].Host = host
		}
	}
	return all
}

// MasterAddress returns the address of the master for clients that speak TLS or don't, false if this node knows of no master that serves.
func (v *View) MasterAddress(tls bool) (Endpoint, bool) {
	if m := v.master(); m != nil && v.Serves {
		return choose(m.Clients, tls)
	}
	return Endpoint{}, false
}

// Address returns the address of a node for clients that speak TLS or don't.
func (v *View) Address(node string, tls bool) (Endpoint, bool) {
	i := slices.IndexFunc(v.Nodes, func(n Node) bool { return n.Name == node })
	if i < 0 {
		return Endpoint{}, false
	}
	return choose(v.Nodes[i].Clients, tls)
}
