//go:build linux

package run

import (
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestThroughProxy checks that a job keeps its lock when the node of its proxy fails, and that a job which waited there runs next.
func TestThroughProxy(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for name, fail := range map[string]func(*process.Node){"node killed": (*process.Node).Kill, "node paused": (*process.Node).Stop} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := process.Start(t, 3)
			p := c.StartProxy(c.Leader())
			s := (&rig{node: p, redis: p.Redis(), bin: r.bin}).newScene(t)
			first := s.newShell(`exec redfence run $LOCK --ttl 12s --grace 1s -- sh -c 'probe first; echo first'`).start()
			s.pid("first")
			second := s.newShell(`exec redfence run $LOCK -- echo second`).start()
			s.until("the second job waits", func() bool {
				info, _ := s.redis.Do(t.Context(), "LOCK.INFO", s.lock).Val().(map[any]any)
				return info["waiting"] == int64(1)
			})
			fail(c.NodeOf(p))
			expiry := func() time.Duration { return s.redis.PExpireTime(t.Context(), s.lock).Val() }
			before := expiry()
			s.until("the lease is renewed", func() bool { return expiry() > before+2*time.Second }) // a new leader adds less
			s.finish("first")
			first.wantStatus("exit 0")
			second.wantStatus("exit 0")
			if got := s.lines("seen"); !slices.Equal(got, []string{"first", "second"}) || s.held() {
				t.Errorf("the jobs wrote %q, and the lock is held: %v", got, s.held())
			}
		})
	}
}
