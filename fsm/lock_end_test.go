package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestEndOfManyHoldersIsCheap: PTTL of a shared lock needs a few steps, however many holders in sessions it has.
func TestEndOfManyHoldersIsCheap(t *testing.T) {
	m := newMachine(t, 0)
	for i := range 2000 {
		m.pass(time.Millisecond)
		m.do(fmt.Sprintf("lock.acquire read o%d 0 shared session %d", i*7919%2000, m.do("session.open 60000").Int))
		m.do("session.open 60000") // holds nothing
	}
	a, ok := m.state.ReadWithin(&Command{Args: []string{"pttl", "read"}}, &Client{}, At{Now: m.now}, 500)
	if !ok || a.Value.Int != 60000 {
		t.Errorf("got %+v, within the steps: %v", a.Value, ok)
	}
}

// TestEndOfLockIsItsLastHolders compares the search for the end of a lock with a look at every holder.
func TestEndOfLockIsItsLastHolders(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
		m, sessions := newMachine(t, 0), []int64{0}
		for range 150 {
			m.pass(time.Duration(rng.IntN(100)) * time.Millisecond)
			id, name, owner, ttl := sessions[max(0, len(sessions)-1-rng.IntN(10))], rng.IntN(2), rng.IntN(12), 1+rng.IntN(4000)
			if rng.IntN(5) == 0 {
				sessions = append(sessions, m.do(fmt.Sprint("session.open ", ttl)).Int)
			}
			b := m.batch([]string{
				fmt.Sprintf("lock.acquire %d o%d 0 permits 6 session %d wait 9000", name, owner, id),
				fmt.Sprintf("lock.acquire %d o%d %d permits 6 delay 300", name, owner, ttl),
				fmt.Sprintf("lock.release %d o%d", name, owner), fmt.Sprint("session.keepalive ", id),
			}[max(0, rng.IntN(5)-1)])
			b.Commands[0].RequestID = m.number
			m.apply(&Entry{Kind: Batches, Batches: []Batch{b}})

			var c call
			c.reset(m.state, m.state.db(SharedSpace, 0), &Client{})
			if l := c.lock(fmt.Sprint(name)); l.holders != nil {
				want := l.holders.delayedUntil
				for _, x := range l.all() {
					want = max(want, m.state.endOfHolder(x))
				}
				if got := c.endOf(l.record); got != want {
					rt.Fatalf("the lock ends at %d, its last holder at %d", got, want)
				}
			}
		}
	})
}
