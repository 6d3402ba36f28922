package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// TestRolledBackMemory checks that a follower whose VM has forgotten batches grants no held lock, and then serves again (promise 1).
func TestRolledBackMemory(t *testing.T) {
	for _, forgotten := range []uint64{1, 3, 2 * fsm.CachedBatches} {
		runInVirtualTime(t, fmt.Sprint(forgotten), func(t *testing.T) { testRolledBackMemory(t, forgotten) })
	}
}

func testRolledBackMemory(t *testing.T, forgotten uint64) {
	var lagging atomic.Value // the id of the node that applies no entries
	log, resumed := new(logBuffer), make(chan struct{})
	resume := sync.OnceFunc(func() { close(resumed) })
	defer resume()
	c := newCluster(t, 3, onOwnHost(t), func(cfg *Config) {
		cfg.Log = slog.New(slog.NewTextHandler(log, nil))
		cfg.OnApplied = func(*fsm.Result, bool) {
			if lagging.Load() == cfg.NodeID {
				<-resumed
			}
		}
	})
	leader, vm := c.nodes[c.leader()], c.nodes[c.another(c.leader())]
	wantReply(t, do(t, vm, "set", "job", "alice", "nx"), reply.OK)

	// The log gets the batches that the VM would have sent between its snapshot and the rollback.
	networkOf(t).Isolate(vm.cfg.RaftListen)
	lagging.Store(vm.cfg.NodeID)
	eventually(t, time.Second, "the connection breaks", func() bool { return !vm.producer.HasRoute() })
	id, last := vm.producer.LastBatch()
	e := fsm.Entry{Kind: fsm.Batches}
	for n := range forgotten {
		b := fsm.Batch{Producer: id, Sequence: last + 1 + n, Clients: []fsm.Client{{}}, Commands: []fsm.Command{command("set", "other", "x")}}
		b.Nonce = 1 + n
		e.Batches = append(e.Batches, b)
	}
	if _, err := leader.leader.Propose(e); err != nil {
		t.Fatal(err)
	}
	networkOf(t).Rejoin(vm.cfg.RaftListen)

	answers, err := vm.Do(t.Context(), fsm.Client{}, []fsm.Command{command("set", "job", "bob", "nx")})
	if !errors.Is(err, ErrUnknownOutcome) {
		t.Fatalf("the acquire of a held lock got %+v, %v", answers, err)
	}
	resume()
	wantReply(t, do(t, vm, "set", "job", "bob", "nx"), reply.Null)
	wantReply(t, do(t, vm, "set", "free", "bob", "nx"), reply.OK)
	eventually(t, time.Second, "the log names the cause", func() bool { return strings.Contains(log.String(), "VM was rolled back") })
}
