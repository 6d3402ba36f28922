package incident_test

import (
	"context"
	"flag"
	"fmt"
	"net"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/democlients"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/internal/incident"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
)

var demoTime = flag.Duration("demo-time", 2*time.Minute, "virtual time of TestDemoHasNoFalseOverrun")

// TestDemoHasNoFalseOverrun runs the demo's well-behaved clients on three nodes without faults. One lets its leases expire on purpose.
func TestDemoHasNoFalseOverrun(t *testing.T) {
	testenv.Long(t)
	bubble.Test(t, func(t *testing.T) {
		clients, nodes := startDemoCluster(t)
		if err := clients.StartWellBehaved(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(*demoTime)
		for _, n := range nodes {
			acquires, overruns := n.counter(t, "redfence_lock_acquires_total"), n.counter(t, "redfence_lock_overruns_total")
			records := n.records(t, "")
			t.Logf("%v: %.0f acquires, %d records, %.0f overruns", *demoTime, acquires, len(records), overruns)
			if got := slices.Compact(records); overruns > 0 || acquires < 10*demoTime.Seconds() || !slices.Equal(got, []string{"expire door dave"}) {
				t.Errorf("want ten acquires a second and only dave's expiries, got the records %q", got)
			}
		}
	})
}

// TestDemoIncidents checks that the demo causes one incident of each kind.
func TestDemoIncidents(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		clients, nodes := startDemoCluster(t)
		for _, start := range []func(context.Context) error{clients.StartWellBehaved, clients.StartIncidents} {
			if err := start(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(20 * time.Second)
		n := nodes[2]
		want := []string{
			"break incident:break hung-backup by operator", "delete incident:delete payroll by cache-cleaner",
			"expire incident:expiry crashed-import", "expire incident:overrun slow-export",
			"overrun incident:overrun slow-export overlaps next-export for 1s",
		}
		if got := n.records(t, democlients.IncidentPrefix); !slices.Equal(got, want) {
			t.Errorf("got the records %q, want %q", got, want)
		}
		sel := model.Selection{Name: democlients.IncidentPrefix, Count: 10}
		waits := incident.Waits{
			Recorder: n.recorder, View: n.replica.View, Survey: n.replica.Survey,
			Subscriptions: func(func(string) bool) []incident.Subscription { return nil },
		}
		locks := waits.Contention(t.Context(), sel, n.replica.Users().Find(acl.Default))
		if len(locks) != 3 || locks[0].Name != democlients.PolledLock || len(locks[0].Clients) < 2 ||
			min(locks[1].Waited, locks[2].Waited) < 15*time.Second {
			t.Errorf("got %+v, want a polled lock and two long waits", locks)
		}
	})
}

// demoNode is a node in virtual time.
type demoNode struct {
	replica  *replica.Node
	server   atomic.Pointer[server.Server]
	recorder *incident.Recorder
}

// records describes the node's own records of the names with a prefix, in alphabetical order.
func (n *demoNode) records(t *testing.T, prefix string) (texts []string) {
	sel := model.Selection{User: acl.Default, Name: prefix, Count: incident.RecordsMax}
	for _, x := range n.recorder.History(t.Context(), sel, n.replica.WallTime(), n.replica).Incidents {
		text := x.Event + " " + x.Name + " " + x.Holder.Name
		if x.By != nil {
			text += " by " + x.By.Name
		}
		if x.Event == model.Overrun && x.Next != nil {
			text += fmt.Sprintf(" overlaps %s for %v", x.Next.Name, x.Overlap.Round(time.Second))
		}
		texts = append(texts, text)
	}
	slices.Sort(texts)
	return texts
}

func (n *demoNode) counter(t *testing.T, name string) float64 {
	families, err := n.server.Load().Registry().Gather()
	for _, f := range families {
		if f.GetName() == name {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	t.Fatalf("no metric %s: %v", name, err)
	return 0
}

// startDemoCluster starts three nodes that are connected by pipes, and waits until they are ready.
func startDemoCluster(t *testing.T) (clients democlients.Nodes, nodes []*demoNode) {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // go-redis and raft stop their goroutines late
	began, ports := time.Now(), pipePorts{}
	clock := func() time.Duration { return time.Since(began) }
	clients.Dial = func(ctx context.Context, _, addr string) (net.Conn, error) { return ports.dial(ctx, addr) }
	clients.Open = func(o client.Options) (*client.Client, error) {
		c, err := client.Open(o)
		if err == nil { // the client reads the kernel's clock, which ignores virtual time, and has no option for another
			now := reflect.ValueOf(c).Elem().FieldByName("now")
			reflect.NewAt(now.Type(), now.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(clock))
		}
		return c, err
	}
	var peers []replica.Peer
	for i := range 3 {
		peers = append(peers, replica.Peer{ID: fmt.Sprint("n", i+1), Addr: ports.add()})
		clients.Addrs, clients.Masters = append(clients.Addrs, ports.add()), append(clients.Masters, ports.add())
	}
	for i, p := range peers {
		n := &demoNode{recorder: incident.New(incident.Config{Dir: t.TempDir()})}
		r, err := replica.Start(t.Context(), replica.Config{
			NodeID: p.ID, RaftListen: p.Addr, Cluster: peers, Seats: 3, Held: storage.NewMemory(), Fatal: func(err error) { t.Error(err) },
			Listen: func(addr string) (net.Listener, error) { return ports[addr], nil }, Dial: ports.dial,
			Mono: clock, Wall: func() int64 { return time.Now().AddDate(30, 0, 0).UnixMicro() }, // virtual time begins in 2000
			OnApplied: n.recorder.Applied,
			OnEvents: func(events []fsm.Event) {
				if s := n.server.Load(); s != nil {
					s.Events(events)
				}
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		s, err := server.New(r, server.Config{NodeID: p.ID, Elapsed: clock, Incidents: n.recorder})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = s.Shutdown(t.Context()), r.Close() }) // connections are still open
		n.replica, nodes = r, append(nodes, n)
		n.server.Store(s)
		go s.Serve(ports[clients.Addrs[i]], fsm.SharedSpace)
		go s.Serve(ports[clients.Masters[i]], uint8(i+1))
	}
	for slices.ContainsFunc(nodes, func(n *demoNode) bool { return n.replica.Ready() != nil }) {
		time.Sleep(time.Second)
		if clock() > time.Minute {
			t.Fatal("the cluster is not ready")
		}
	}
	t.Cleanup(func() { time.Sleep(20 * time.Second) }) // the clients stop before the nodes
	return clients, nodes
}

// pipePorts has listeners in memory, by their addresses.
type pipePorts map[string]*pipePort

func (ps pipePorts) add() (addr string) {
	p := &pipePort{addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7000 + len(ps)}, conns: make(chan net.Conn)}
	p.open, p.close = context.WithCancel(context.Background())
	ps[p.addr.String()] = p
	return p.addr.String()
}

func (ps pipePorts) dial(ctx context.Context, addr string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case ps[addr].conns <- far:
		return near, nil
	case <-ps[addr].open.Done():
	case <-ctx.Done():
	}
	return nil, net.ErrClosed
}

type pipePort struct {
	addr  net.Addr
	conns chan net.Conn
	open  context.Context
	close context.CancelFunc
}

func (p *pipePort) Addr() net.Addr { return p.addr }
func (p *pipePort) Close() error   { p.close(); return nil }

func (p *pipePort) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.open.Done():
		return nil, net.ErrClosed
	}
}
