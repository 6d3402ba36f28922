package replica

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
)

// TestEventsArriveOnceAndInOrder checks that each node's subscribers get events once and in order, also through an election.
func TestEventsArriveOnceAndInOrder(t *testing.T) { inVirtualTime(t, testEventsArriveOnceAndInOrder) }

func testEventsArriveOnceAndInOrder(t *testing.T) {
	var mu sync.Mutex
	received := map[string][]string{}
	c := planCluster(t, 3)
	for i := range c.cfgs {
		id := c.cfgs[i].NodeID
		c.cfgs[i].OnEvents = func(events []fsm.Event) {
			mu.Lock()
			defer mu.Unlock()
			for _, e := range events {
				received[id] = append(received[id], e.Payload)
			}
		}
		c.start(i)
	}
	c.ready()
	var want []string
	publish := func(from *Node) {
		for range 50 {
			want = append(want, fmt.Sprint(len(want)))
			do(t, from, "publish", "ch", want[len(want)-1])
		}
	}
	publish(c.nodes[0])
	if err := c.nodes[c.leader()].Handover(t.Context()); err != nil {
		t.Fatal(err)
	}
	publish(c.nodes[1])
	publish(c.nodes[2])
	for _, cfg := range c.cfgs {
		eventually(t, 5*time.Second, cfg.NodeID+" has all events", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return len(received[cfg.NodeID]) >= len(want)
		})
		mu.Lock()
		got := received[cfg.NodeID]
		mu.Unlock()
		if strings.Join(got, " ") != strings.Join(want, " ") {
			t.Fatalf("%s received %v", cfg.NodeID, got)
		}
	}
	pushed := uint64(0)
	for _, n := range c.nodes {
		pushed += n.counters.EventsPushed.Load()
	}
	if pushed == 0 {
		t.Error("the leader has sent no events")
	}
}

// TestEventArrivesBeforeTheReply checks that the subscribers of a node get an event before its publisher gets the reply, also
// if they have just subscribed and other commands never stop. Without subscribers no events are sent.
func TestEventArrivesBeforeTheReply(t *testing.T) { inVirtualTime(t, testEventArrivesBeforeTheReply) }

func testEventArrivesBeforeTheReply(t *testing.T) {
	var received sync.Map // node id and payload of each event
	c := newCluster(t, 3, func(cfg *Config) {
		node := cfg.NodeID
		cfg.OnEvents = func(events []fsm.Event) {
			for i := range events {
				if events[i].Kind == fsm.Published {
					received.Store(node+events[i].Payload, true)
				}
			}
		}
	})
	leader := c.leader()
	n := c.nodes[c.another(leader)]
	n.SetListens(false)
	var ended atomic.Bool
	var busy sync.WaitGroup
	busy.Go(func() {
		for i := 0; !ended.Load(); i++ {
			do(t, c.nodes[leader], "set", fmt.Sprint("k", i%10), "v", "px", "60000")
			do(t, c.nodes[leader], "del", fmt.Sprint("k", i%10))
		}
	})
	defer func() { ended.Store(true); busy.Wait() }()
	do(t, n, "get", "k") // earlier events have arrived
	before := n.counters.EventsPushed.Load()
	applied := n.state.Applied()
	eventually(t, 10*time.Second, "commands of other nodes", func() bool { return n.state.Applied() > applied+100 })
	if now := n.counters.EventsPushed.Load(); now != before {
		t.Errorf("%d events were sent to a node without subscribers", now-before)
	}
	for i := range 50 {
		n.SetListens(true)
		do(t, n, "publish", "ch", fmt.Sprint(i))
		if _, ok := received.Load(n.cfg.NodeID + fmt.Sprint(i)); !ok {
			t.Fatalf("round %d: the reply arrived before the event", i)
		}
		n.SetListens(false)
	}
}
