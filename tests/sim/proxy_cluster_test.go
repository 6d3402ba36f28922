package sim

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/server/proxy"
	"github.com/redfence/redfence/server/replica/storage"
)

// stray starts a node that is a cluster by itself. The caller shuts it.
func (s *scene) stray() *node {
	other := newClusterOf(s.t, s.first.rng, 1)
	n := other.nodes[0]
	other.net, n.host, n.addr, n.seatAddr, n.raft = s.net, "10.0.9.1", "10.0.9.1:6379", "10.0.9.1:6381", "10.0.9.1:7379"
	other.start()
	return n
}

// unready fails the test unless a proxy comes to refuse commands and its readiness for a reason.
func (s *scene) unready(f *front, reason string) {
	s.t.Helper()
	s.until("the proxy is unready: "+reason, func() bool { return strings.Contains(fmt.Sprint(f.Ready(s.t.Context())), reason) })
	w := s.dial("10.0.1.100", f.addr)
	w.send("SET door bob NX")
	if got := w.read(); !strings.HasPrefix(got, "-CLUSTERDOWN") || !strings.Contains(got, reason) {
		s.t.Fatalf("got %q, want %q", got, reason)
	}
}

// TestProxyTakesTheMajority: a stray node is first in the list and answers first, and the others have no quorum at the start.
func TestProxyTakesTheMajority(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.admin.do("SET door alice", "OK")
		stray := s.stray()
		defer stray.shut()
		s.leader().crash()
		s.net.Cut(s.first.host, s.second.host)
		s.net.Cut(s.second.host, s.first.host)
		s.until("no node is ready", func() bool { return s.first.replica.Ready() != nil && s.second.replica.Ready() != nil })
		s.net.Delay("10.0.1.2", s.first.host, 200*time.Millisecond)
		s.net.Delay("10.0.1.2", s.second.host, 200*time.Millisecond)
		f := s.startProxy("10.0.1.2", stray, s.first, s.second)
		defer f.kill()
		s.unready(f, "it belongs to cluster")
		s.net.Mend(s.first.host, s.second.host)
		s.net.Mend(s.second.host, s.first.host)
		s.until("the proxy is ready", func() bool { return f.Ready(s.t.Context()) == nil })
		s.dial("10.0.1.100", f.addr).do("SET door bob NX", "nil")
	})
}

// TestProxyAsksAgainWithoutAResult checks a node that is alone while the others are silent, and a tie.
func TestProxyAsksAgainWithoutAResult(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.admin.do("SET door alice", "OK")
		stray := s.stray()
		defer stray.shut()
		s.net.Cut("10.0.1.2", s.first.host)
		s.net.Cut("10.0.1.2", s.second.host)
		f := s.startProxy("10.0.1.2", stray, s.first, s.second)
		defer f.kill()
		s.unready(f, "none at "+s.first.addr+", none at "+s.second.addr)
		s.net.Mend("10.0.1.2", s.first.host)
		s.unready(f, " at "+s.first.addr+", none at "+s.second.addr)
		s.net.Mend("10.0.1.2", s.second.host)
		s.until("the proxy is ready", func() bool { return f.Ready(s.t.Context()) == nil })
		s.dial("10.0.1.100", f.addr).do("SET door bob NX", "nil")
	})
}

// TestProxyNeedsMostAddresses: the only address that answers leads to a cluster that has a leader and other members.
func TestProxyNeedsMostAddresses(t *testing.T) {
	withProxy(t, func(s *scene) {
		f := s.startProxy("10.0.1.2", s.first, &node{addr: "10.0.9.1:6379"}, &node{addr: "10.0.9.2:6379"})
		defer f.kill()
		s.unready(f, "no cluster has most of the addresses")
		s.unready(f, " at "+s.first.addr+", none at 10.0.9.1:6379, none at 10.0.9.2:6379")
	})
}

// TestProxyCountsAMemberThatIsDown: one of its two addresses is silent, and its probes have no login.
func TestProxyCountsAMemberThatIsDown(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.admin.do("ACL SETUSER default >secret", "OK")
		s.second.crash()
		f := s.startProxy("10.0.1.2", s.second, s.first)
		defer f.kill()
		s.dial("10.0.1.100", f.addr).do("AUTH secret; INCR n", "OK; 1")
	})
}

// TestProxyCountsNoMembersWithoutALeader: such a node may be left over from before a restore, and name the addresses of the new cluster.
func TestProxyCountsNoMembersWithoutALeader(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.leader().crash()
		s.second.crash()
		s.until("the node has no leader", func() bool {
			leader, _ := s.first.replica.Leader()
			return leader == ""
		})
		f := s.startProxy("10.0.1.2", s.nodes...)
		defer f.kill()
		s.unready(f, "no cluster has most of the addresses")
	})
}

func TestProxyStartsBesideADeadNode(t *testing.T) {
	withProxy(t, func(s *scene) {
		for dead, within := range []time.Duration{400 * time.Millisecond, 50 * time.Millisecond, 50 * time.Millisecond} {
			host := fmt.Sprint("10.0.1.", dead+2)
			s.net.Cut(host, s.nodes[dead].host)
			began := time.Now()
			f := s.startProxy(host, s.nodes...)
			defer f.kill()
			s.dial("10.0.1.100", f.addr).do("PING", "PONG")
			if took := time.Since(began); took > within {
				s.t.Errorf("without address %d the start took %v", dead, took)
			}
		}
	})
}

func TestProxyKeepsItsCluster(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.connect().do("SET door alice NX", "OK")
		var disks []*storage.Memory
		for _, n := range s.nodes {
			n.crash()
			disks, n.disk = append(disks, n.disk), storage.NewMemory()
		}
		s.start()
		for range 3 { // also after it has given up
			s.unready(s.proxy, "restart the proxy")
			time.Sleep(time.Minute)
		}
		for i, n := range s.nodes {
			n.crash()
			n.disk = disks[i]
		}
		s.start()
		s.until("the proxy is ready", func() bool { return s.proxy.Ready(s.t.Context()) == nil })
		s.connect().do("SET door bob NX", "nil")
	})
}

func TestProxyRefusesARolledBackCluster(t *testing.T) {
	withProxy(t, func(s *scene) {
		w := s.connect()
		w.do("INCR n", "1") // the images have its lane, which would take a later command
		var images []*storage.Memory
		for _, n := range s.nodes {
			images = append(images, n.image())
		}
		for range 50 {
			w.do("SET door alice", "OK")
		}
		time.Sleep(2 * time.Second)
		for i, n := range s.nodes {
			n.crash()
			n.disk = images[i]
		}
		time.Sleep(time.Second)
		s.start()
		w.do("SET door bob NX", "-CLUSTERDOWN the cluster was rolled back")
		direct := s.dial("10.0.2.1", s.first.addr)
		for range 100 { // the log becomes longer than it was
			direct.do("SET other x", "OK")
		}
		s.unready(s.proxy, "rolled back")
	})
}

// TestProxyMovesToALaggingNode: that node has applied less than the proxy has seen.
func TestProxyMovesToALaggingNode(t *testing.T) {
	withProxy(t, func(s *scene) {
		f := s.startProxy("10.0.1.2", s.first, s.second)
		defer f.kill()
		w := s.dial("10.0.1.100", f.addr)
		w.do("INCR n", "1")
		s.second.fsync.Store(int64(800 * time.Millisecond))
		for seen := time.Now().Add(2 * time.Second); time.Now().Before(seen); {
			w.do("SET k v", "OK")
		}
		s.net.Cut(f.host, s.leader().host)
		s.net.Reset(f.host, s.second.host)
		s.net.Cut(f.host, s.first.host)
		w.do("INCR n", "2")
		s.second.fsync.Store(0)
		time.Sleep(5 * time.Second)
		w.do("INCR n", "3")
	})
}

func TestProxyLeavesAnAddressThatItsNameHasLost(t *testing.T) {
	withProxy(t, func(s *scene) {
		var named atomic.Pointer[node]
		named.Store(s.first)
		resolve := func(context.Context, string) ([]string, error) { return []string{named.Load().addr}, nil }
		addr, stop := s.serveOther(proxy.Config{Nodes: []string{"node:6379"}, Resolve: resolve}, 0)
		defer stop()
		w := s.dial("10.0.1.100", addr)
		w.do("INCR n", "1")
		named.Store(s.second)
		s.until("it uses the new address", func() bool {
			w.send("CLIENT INFO")
			return strings.Contains(w.read(), "laddr="+s.second.host)
		})
	})
}
