package sim

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
)

// TestReleaseFollowsItsDeferredAcquire checks the ordering contract for a script that both acquires and releases. The acquire is deferred
// behind another node's endless script, while the release is in flight on another connection.
func TestReleaseFollowsItsDeferredAcquire(t *testing.T) {
	const script = `if ARGV[1] == 'release' then return redis.call('del', KEYS[1]) end
for i = 1, ARGV[2] do end return redis.call('set', KEYS[1], 'v')`
	inZones(t, zoneRoundTrip, time.Millisecond, func(s *sweep, nodes []*node) {
		ctx, neighbor := s.t.Context(), s.newVoter(nodes[0], nodes[0].addr)[0]
		for i, addr := range []string{nodes[1].seatAddr, nodes[1].seatAddr, nodes[1].addr, nodes[1].addr} {
			v, keys, text := s.newVoter(nodes[1], addr, addr), []string{fmt.Sprint(i)}, fmt.Sprint(script, "--", i)
			for n := range 100 { // the user's new scripts are cheap, and the window opens
				v[0].Eval(ctx, fmt.Sprint("return ", 100*i+n), nil)
			}
			if i%2 == 1 {
				v[0].Eval(ctx, text, keys, "release") // this one is known to be cheap
			}
			time.Sleep(zoneRoundTrip) // no entry is in flight, so the next ones share a budget
			var all sync.WaitGroup
			all.Go(func() { neighbor.Eval(ctx, "while true do end", nil) })
			all.Go(func() { v[0].Eval(ctx, text, keys, "acquire", fsm.ScriptBudgetDefault/16) })
			time.Sleep(zoneRoundTrip / 4)
			if n, err := v[1].Eval(ctx, text, keys, "release").Int(); n != 1 {
				s.t.Errorf("case %d: the release returned %d, %v", i, n, err)
			}
			all.Wait()
		}
	})
}
