package replica

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
)

// askSeats sends a command to seat i of the i-th node, each after a delay, and returns how many seats have answered OK.
func askSeats(t *testing.T, nodes []*Node, addr string, delay func(seat int) time.Duration, args ...string) int {
	var granted atomic.Int32
	var calls sync.WaitGroup
	for i, n := range nodes {
		calls.Go(func() {
			<-time.After(delay(i))
			answers, err := n.Do(t.Context(), client(addr), []fsm.Command{{Space: uint8(i + 1), Args: args}})
			if err != nil {
				t.Error(err)
			} else if answers[0].Value.Str == "OK" {
				granted.Add(1)
			}
		})
	}
	calls.Wait()
	return int(granted.Load())
}

// withSeats gives a node three seats, and a disk that takes 2 ms for a write.
func withSeats(cfg *Config) {
	cfg.Seats = 3
	cfg.testFault = func(string) error { <-time.After(2 * time.Millisecond); return nil }
}

// TestRoundTakesOneEntry: the commands of a round arrive one after the other, and share an entry. So do the rounds of many clients.
func TestRoundTakesOneEntry(t *testing.T) {
	inBubble(t, 3, withSeats, func(t *testing.T, nodes []*Node) {
		leader, _ := roles(t, nodes)
		for _, clients := range []int{1, 16} {
			const rounds = 50
			before := proposedEntries(leader)
			var all sync.WaitGroup
			for c := range clients {
				all.Go(func() {
					delay := func(seat int) time.Duration { return time.Duration(100*seat+50*c) * time.Microsecond }
					for i := range rounds {
						askSeats(t, nodes, fmt.Sprint(c), delay, "set", fmt.Sprint("k", c), fmt.Sprint(i))
					}
				})
			}
			all.Wait()
			if entries := proposedEntries(leader) - before; entries > rounds+12 { // the leader learns from eight commits that the clients return
				t.Errorf("%d clients: %d entries for %d rounds", clients, entries, rounds)
			}
		}
	})
}

// TestSeatsInTurnDoNotWait: a client that asks one seat after the other waits for nothing but its commits.
func TestSeatsInTurnDoNotWait(t *testing.T) {
	inBubble(t, 3, func(cfg *Config) { cfg.Seats = 3 }, func(t *testing.T, nodes []*Node) {
		roles(t, nodes)
		began := time.Now()
		for i := range 60 {
			<-time.After(time.Microsecond)
			cmd := fsm.Command{Space: uint8(1 + i%3), Args: []string{"set", fmt.Sprint("k", i/3), "v", "nx"}}
			if _, err := nodes[i%3].Do(t.Context(), client("c"), []fsm.Command{cmd}); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took >= time.Millisecond {
			t.Errorf("60 commits that take no time took %v", took)
		}
	})
}

// TestRaceOnSeats: each of three clients is the first on one seat, and its other votes come after a commit. One of them wins.
func TestRaceOnSeats(t *testing.T) {
	inBubble(t, 3, withSeats, func(t *testing.T, nodes []*Node) {
		roles(t, nodes)
		var mu sync.Mutex
		var all sync.WaitGroup
		most, sum := 0, 0
		for c := range 3 {
			all.Go(func() {
				delay := func(seat int) time.Duration { return time.Duration((c+2*seat)%3) * 3 * time.Millisecond }
				won := askSeats(t, nodes, fmt.Sprint(c), delay, "set", "k", fmt.Sprint(c), "nx", "px", "9000")
				mu.Lock()
				defer mu.Unlock()
				most, sum = max(most, won), sum+won
			})
		}
		all.Wait()
		if sum != 3 || most < 2 {
			t.Errorf("%d seats were granted, %d to the best client", sum, most)
		}
	})
}

// TestMissingFavoritesSpareTheSharedPort: a client begins race after race whose favorite never sends its other votes. Commands of the
// shared port wait for a small part of the time.
func TestMissingFavoritesSpareTheSharedPort(t *testing.T) {
	inBubble(t, 3, func(cfg *Config) { cfg.Seats = 3 }, func(t *testing.T, nodes []*Node) {
		leader, _ := roles(t, nodes)
		var votes sync.WaitGroup
		defer votes.Wait()
		var waited time.Duration
		began := time.Now()
		for i := range 1000 {
			for seat := range uint8(2) {
				cmd := fsm.Command{Space: seat + 1, Args: []string{"set", fmt.Sprint("k", i), fmt.Sprint(seat), "nx"}}
				votes.Go(func() {
					if _, err := nodes[seat].Do(t.Context(), client(fmt.Sprint(i)), []fsm.Command{cmd}); err != nil {
						t.Error(err)
					}
				})
			}
			<-time.After(time.Millisecond)
			sent := time.Now()
			do(t, leader, "incr", "n")
			waited += time.Since(sent)
		}
		if took := time.Since(began); waited > took/10 {
			t.Errorf("the shared port has waited for %v of %v", waited, took)
		}
	})
}
