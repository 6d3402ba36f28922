package replica

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// TestReleaseFollowsItsAcquire checks that a release doesn't overtake an acquire whose script is new to the node, while the leader
// doesn't answer. The vote would stay for its lease.
func TestReleaseFollowsItsAcquire(t *testing.T) {
	const (
		acquire = "return redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', 30000)"
		release = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
	)
	inBubble(t, 3, func(cfg *Config) { cfg.Seats = 3 }, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		var calls sync.WaitGroup
		send := func(script string, want reply.Value) {
			for i := range 12 {
				cmd := fsm.Command{Space: uint8(i % 4), Args: []string{"eval", script, "1", fmt.Sprint("k", i), "v"}}
				calls.Go(func() {
					answers, err := others[i%2].Do(t.Context(), client("x"), []fsm.Command{cmd})
					if err != nil || answers[0].Value.Str != want.Str || answers[0].Value.Int != want.Int {
						t.Errorf("%v: %+v, %v", cmd, answers, err)
					}
				})
			}
			synctest.Wait()
		}
		send(release, reply.Integer(0)) // now the nodes know its cost
		calls.Wait()
		networkOf(t).Isolate(leader.cfg.RaftListen)
		send(acquire, reply.OK)
		send(release, reply.Integer(1))
		calls.Wait()
		networkOf(t).Rejoin(leader.cfg.RaftListen)
	})
}
