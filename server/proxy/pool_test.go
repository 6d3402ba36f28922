package proxy

import (
	"testing"
	"time"
)

// TestBusyClusterIsNotFar: many small flights would take yet more of its CPU time.
func TestBusyClusterIsNotFar(t *testing.T) {
	p := &pool{p: &Proxy{router: &router{}}}
	p.p.router.distance.Store(int64(2 * time.Millisecond))
	for _, step := range []struct {
		flights int
		took    time.Duration
		far     bool
	}{{20, 3 * time.Millisecond, true}, {1, time.Second, true}, {20, 10 * time.Millisecond, false}, {1, 3 * time.Millisecond, true}} {
		for range step.flights {
			now := time.Now()
			p.land(&flight{began: now.Add(-step.took)}, now)
		}
		if p.isFar() != step.far {
			t.Errorf("after %d flights of %v, isFar is %t", step.flights, step.took, !step.far)
		}
	}
}

func TestPatienceFollowsTheLoad(t *testing.T) {
	for _, c := range []struct{ distance, took, want time.Duration }{{0, 1, 8}, {0, 5, 20}, {0, 500, 32}, {20, 21, 8}} {
		p := &pool{p: &Proxy{router: &router{}}, usual: c.took * time.Millisecond}
		p.p.router.distance.Store(int64(c.distance * time.Millisecond))
		if got := p.patience(); got != c.want*time.Millisecond {
			t.Errorf("at a distance of %d ms, flights of %d ms give %v", c.distance, c.took, got)
		}
	}
}

func TestPoolEndsWithItsLastMember(t *testing.T) {
	p := &Proxy{pools: map[poolName]*pool{}}
	a, b := &session{p: p}, &session{p: p}
	a.setPool(poolName{name: "first"})
	b.setPool(poolName{name: "first"})
	a.setPool(poolName{name: "second"})
	if len(p.pools) != 2 {
		t.Errorf("two members have %d pools", len(p.pools))
	}
	a.leavePool()
	b.leavePool()
	if len(p.pools) != 0 {
		t.Errorf("%d pools are left", len(p.pools))
	}
}
