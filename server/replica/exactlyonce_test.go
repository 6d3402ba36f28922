package replica

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// outcomes counts the outcomes of INCRs.
type outcomes struct {
	acked, unknown, refused atomic.Int64
}

// incrConcurrently sends INCRs of key through a node, from several goroutines.
func (c *outcomes) incrConcurrently(t *testing.T, n *Node, key string, workers, each int) *sync.WaitGroup {
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for range each {
				c.incr(t, n, key)
			}
		})
	}
	return &wg
}

// incr sends one INCR and returns true if it was acknowledged.
func (c *outcomes) incr(t *testing.T, n *Node, key string) bool {
	answers, err := n.Do(t.Context(), fsm.Client{}, []fsm.Command{command("incr", key)})
	switch {
	case err == nil && answers[0].Value.Kind == reply.Int:
		c.acked.Add(1)
		return true
	case err == nil || errors.Is(err, ErrUnknownOutcome):
		c.unknown.Add(1)
	default:
		c.refused.Add(1)
	}
	return false
}

func (c *outcomes) check(t *testing.T, got int64) {
	t.Helper()
	acked, unknown := c.acked.Load(), c.unknown.Load()
	if got < acked || got > acked+unknown {
		t.Fatalf("the counter is %d; %d acknowledged, %d unknown, %d refused", got, acked, unknown, c.refused.Load())
	}
	t.Logf("counter %d: %d acknowledged, %d unknown, %d refused", got, acked, unknown, c.refused.Load())
}

// TestCommandsRunOnceAfterAKill checks that the commands in flight on a surviving node run once, whatever happens to the
// leader (promise 6).
func TestCommandsRunOnceAfterAKill(t *testing.T) { inVirtualTime(t, testCommandsRunOnceAfterAKill) }

func testCommandsRunOnceAfterAKill(t *testing.T) {
	rounds := 5
	if testing.Short() {
		rounds = 2
	}
	c := newCluster(t, 3)
	var total outcomes
	for round := range rounds {
		leader := c.leader()
		survivor := c.another(leader)
		before := total.acked.Load()
		wg := total.incrConcurrently(t, c.nodes[survivor], "c", 50, 20)
		eventually(t, 10*time.Second, "some are acknowledged", func() bool { return total.acked.Load() > before+100 })
		c.kill(leader)
		wg.Wait()
		if u := total.unknown.Load() + total.refused.Load(); u > 0 {
			t.Errorf("round %d: %d commands on a surviving node have no answer", round, u)
		}
		total.check(t, do(t, c.nodes[survivor], "incrby", "c", "0").Int)
		c.start(leader)
		c.ready()
	}
}

// TestCommandsRunOnceAfterAHandover checks the same for the commands of a leader that hands over.
func TestCommandsRunOnceAfterAHandover(t *testing.T) {
	inVirtualTime(t, testCommandsRunOnceAfterAHandover)
}

func testCommandsRunOnceAfterAHandover(t *testing.T) {
	c := newCluster(t, 3)
	var total outcomes
	for range 3 {
		leader := c.leader()
		before := total.acked.Load()
		wg := total.incrConcurrently(t, c.nodes[leader], "c", 50, 20)
		eventually(t, 10*time.Second, "some are acknowledged", func() bool { return total.acked.Load() > before+100 })
		if err := c.nodes[leader].Handover(t.Context()); err != nil {
			t.Fatal(err)
		}
		wg.Wait()
		if u := total.unknown.Load() + total.refused.Load(); u > 0 {
			t.Errorf("%d commands on a surviving node have no answer", u)
		}
		total.check(t, do(t, c.nodes[leader], "incrby", "c", "0").Int)
	}
}
