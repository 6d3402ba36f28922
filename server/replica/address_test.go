package replica

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/tests/freeport"
)

// TestNewAddresses checks that the nodes find each other if all have new addresses in the --cluster line, and then if one has
// an address that the others' lines lack.
func TestNewAddresses(t *testing.T) { inVirtualTime(t, testNewAddresses) }

func testNewAddresses(t *testing.T) {
	c := newCluster(t, 3)
	do(t, c.nodes[0], "set", "k", "v")
	var line []Peer
	for i := range c.nodes {
		c.stop(i)
		line = append(line, Peer{c.cfgs[i].NodeID, freeport.Addrs(t, 1)[0]})
	}
	for i := range c.nodes {
		c.cfgs[i].RaftListen, c.cfgs[i].Cluster = line[i].Addr, line
		c.start(i)
	}
	c.ready()
	wantReply(t, do(t, c.nodes[1], "get", "k"), reply.String("v"))

	moved := c.another(c.leader())
	c.stop(moved)
	c.cfgs[moved].RaftListen = freeport.Addrs(t, 1)[0]
	n := c.start(moved)
	ready(t, n)
	wantReply(t, do(t, n, "incr", "c"), reply.Integer(1))
	leader := c.nodes[c.leader()]
	eventually(t, 5*time.Second, "its new address is recorded", func() bool {
		for _, m := range leader.Status().Members {
			if m.Node == c.cfgs[moved].NodeID {
				return m.Raft == c.cfgs[moved].RaftListen
			}
		}
		return false
	})
}

// TestFollowersLearnAddresses checks that the followers of an idle cluster get a member's address without waiting for raft's commit
// timeout. redfence cluster status finds the leader by it.
func TestFollowersLearnAddresses(t *testing.T) { inVirtualTime(t, testFollowersLearnAddresses) }

func testFollowersLearnAddresses(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.nodes[c.leader()]
	for port := range 9 {
		record := leader.members.OwnRecord()
		record.Client = "leader:" + strconv.Itoa(port)
		leader.members.MemberInfo(record)
		for _, n := range c.nodes {
			eventually(t, consensus.CommitTimeout/2, "the node knows the leader's address", func() bool {
				return slices.ContainsFunc(n.Status().Members, func(m MemberStatus) bool { return m.Client == record.Client })
			})
		}
	}
}

// TestOldAddressIsSilent checks that a node with a new address is found though its old one refuses no connection. The address
// of a machine that is gone often drops all packets.
func TestOldAddressIsSilent(t *testing.T) { inVirtualTime(t, testOldAddressIsSilent) }

func testOldAddressIsSilent(t *testing.T) {
	var silent atomic.Pointer[string]
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if s := silent.Load(); s != nil && *s == addr {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return dial(ctx, t, addr)
		}
	})
	l := c.leader()
	moved, other := c.another(l), c.another(l, c.another(l))
	c.stop(moved)
	old := c.cfgs[moved].RaftListen
	silent.Store(&old)
	c.cfgs[moved].RaftListen = freeport.Addrs(t, 1)[0]
	n := c.start(moved)
	ready(t, n)
	do(t, n, "set", "k", "v")
	eventually(t, 10*time.Second, "the node has the log", func() bool {
		i1, h1 := n.StateHash()
		i2, h2 := c.nodes[l].StateHash()
		return i1 == i2 && h1 == h2
	})
	c.stop(other)
	wantReply(t, do(t, n, "get", "k"), reply.String("v"))
}
