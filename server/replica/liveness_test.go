package replica

import (
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica/internal/leader"
)

// TestOutOfTouch checks that a node without a leader calls OnOutOfTouch and OnCutOff once each, whatever its role was, and
// that other nodes don't.
func TestOutOfTouch(t *testing.T) {
	var mu sync.Mutex
	outOfTouch, cut := map[string]int{}, map[string]int{}
	inBubble(t, 3, func(cfg *Config) {
		id := cfg.NodeID
		count := func(calls map[string]int) func() {
			return func() {
				mu.Lock()
				defer mu.Unlock()
				calls[id]++
			}
		}
		cfg.OnOutOfTouch, cfg.OnCutOff = count(outOfTouch), count(cut)
	}, func(t *testing.T, nodes []*Node) {
		<-time.After(time.Minute)
		mu.Lock()
		if len(outOfTouch)+len(cut) > 0 {
			t.Errorf("in a healthy cluster: out of touch %v, cut off %v", outOfTouch, cut)
		}
		mu.Unlock()
		for _, n := range nodes[1:] {
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		eventually(t, 4*time.Second, "the last node is out of touch", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return outOfTouch["n1"] == 1 && cut["n1"] == 0
		})
		if took := time.Since(began); took < leader.SilenceMax-time.Second {
			t.Errorf("out of touch after only %v", took)
		}
		<-time.After(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		if len(outOfTouch) != 1 || outOfTouch["n1"] != 1 || len(cut) != 1 || cut["n1"] != 1 {
			t.Errorf("out of touch %v, cut off %v, want n1 once each", outOfTouch, cut)
		}
	})
}
