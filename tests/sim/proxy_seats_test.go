package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/seed"
)

// voter connects a client to each seat of the proxy. It has asked them at the same time before.
func (s *scene) voter() []*wire {
	seats := s.newVoter()
	sendAll(seats, "DEL other")
	expectAll(seats, "0")
	return seats
}

// newVoter connects a client to each seat of the proxy. It has not written yet, so its commands don't wait for their copies.
func (s *scene) newVoter() (seats []*wire) {
	for _, port := range []string{":6381", ":6382", ":6383"} {
		seats = append(seats, s.dial("10.0.1.100", s.proxy.host+port))
	}
	sendAll(seats, "PING")
	expectAll(seats, "PONG")
	return seats
}

// TestVotesAreNotSplit: the copies of each vote arrive up to 3 ms apart. On slow disks and links, a flight outlasts the pool's patience.
func TestVotesAreNotSplit(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ roundTrip, fsync time.Duration }{{nearRoundTrip, 0}, {20 * ms, 0}, {nearRoundTrip, 300 * ms}, {100 * ms, 100 * ms}} {
		n := seed.Range(t, *seedFlag, 1)[0]
		t.Run(fmt.Sprint(c.roundTrip, "/", c.fsync, "/seed=", n), func(t *testing.T) {
			withProxyAt(t, c.roundTrip, func(s *scene) {
				s.setFsync(c.fsync)
				var voters [][]*wire
				for range 8 {
					voters = append(voters, s.voter())
				}
				rng := rand.New(rand.NewPCG(n, 0))
				for race := range 50 {
					if won := s.race(voters, fmt.Sprint("door", race), rng); won[3] != 1 || won[0] != len(voters)-1 {
						s.t.Fatalf("so many voters have won 0, 1, 2 and 3 seats: %v", won)
					}
				}
			})
		})
	}
}

func (s *scene) race(voters [][]*wire, key string, rng *rand.Rand) (won [4]int) {
	var sending sync.WaitGroup
	for i, seats := range voters {
		for _, w := range seats {
			delay := time.Duration(rng.IntN(3000)) * time.Microsecond
			sending.Go(func() {
				time.Sleep(delay)
				w.send(fmt.Sprintf("SET %s v%d NX", key, i))
			})
		}
	}
	sending.Wait()
	for _, seats := range voters {
		votes := 0
		for _, w := range seats {
			if w.read() == "OK" {
				votes++
			}
		}
		won[votes]++
	}
	return won
}

// TestSeatsAgreeOnTheOrder: the proxy reads the copies of a release and of two different acquires in any order. Each command must have the
// same effect on all seats.
func TestSeatsAgreeOnTheOrder(t *testing.T) {
	commands := []string{"DELIFEQ door holder", "SET door rival NX", "SETNX door other"}
	for name, connect := range map[string]func(*scene) []*wire{"known": (*scene).voter, "new": (*scene).newVoter} {
		n := seed.Range(t, *seedFlag, 1)[0]
		t.Run(fmt.Sprint(name, "/seed=", n), func(t *testing.T) {
			withProxyAt(t, nearRoundTrip, func(s *scene) {
				rng, first := rand.New(rand.NewPCG(n, 0)), s.voter()
				for range 50 {
					sendAll(first, "SET door holder")
					expectAll(first, "OK")
					clients, order := slices.Concat(connect(s), connect(s), connect(s)), rng.Perm(9)
					for _, i := range order {
						sendAll(clients[i:i+1], commands[i/3])
					}
					for seats := range slices.Chunk(clients, 3) {
						if a, b, c := seats[0].read(), seats[1].read(), seats[2].read(); a != b || b != c {
							s.t.Fatalf("in the order %v, a command got %s, %s and %s", order, a, b, c)
						}
					}
				}
			})
		})
	}
}

func TestSeatsGetOnlyTheirOwnCommands(t *testing.T) {
	withPools(t, map[string]func(s *scene){
		"copies are one command": func(s *scene) { s.expectOneEntry(s.voter()) },
		"a copy is missing": func(s *scene) {
			seats := s.voter()
			for n, limit := range []time.Duration{10 * time.Millisecond, 3 * time.Millisecond, 3 * time.Millisecond} {
				s.within(limit, func() {
					sendAll(seats[:2], "INCR n")
					expectAll(seats[:2], fmt.Sprint(n+1))
				})
			}
			seats[2].do("INCR n", "1")
		},
		"two clients of a seat": func(s *scene) {
			clients := append(s.voter(), s.voter()...)
			sendAll(clients, "INCR n")
			expectAll(clients[:3], "1")
			expectAll(clients[3:], "2")
		},
		"a client asks in turn": func(s *scene) {
			s.voter()
			for _, port := range []string{":6381", ":6382", ":6383"} {
				w := s.dial("10.0.1.100", s.proxy.host+port)
				for n := range 5 {
					s.within(3*time.Millisecond, func() { w.do("INCR n", fmt.Sprint(n+1)) })
				}
			}
		},
		"a release passes no earlier vote": func(s *scene) {
			releaser, other := s.voter(), s.voter()
			sendAll(other[1:2], "SET door me NX")
			sendAll(releaser, "DEL door")
			releaser[1].expect("1")
		},
		"a retry is no copy": func(s *scene) {
			busy, first, releaser, second := s.voter(), s.voter(), s.voter(), s.voter()
			s.setFsync(300 * time.Millisecond)
			sendAll(busy, "DEL door")
			sendAll(first[:1], "SET door me NX")
			time.Sleep(50 * time.Millisecond) // its timeout
			sendAll(releaser, "DELIFEQ door me")
			sendAll(second[1:], "SET door me NX")
			expectAll(second[1:], "OK")
			expectAll(releaser, "")
			second[1].do("GET door", "me")
		},
	})
}

// TestLateCopyKeepsVotesWhole: on a busy host, copies are often late.
func TestLateCopyKeepsVotesWhole(t *testing.T) {
	withProxyAt(t, 20*time.Millisecond, func(s *scene) {
		seats := s.voter()
		sendAll(seats[:2], "INCR late")
		time.Sleep(12 * time.Millisecond)
		sendAll(seats[2:], "INCR late")
		expectAll(seats, "1")
		time.Sleep(100 * time.Millisecond)
		s.expectOneEntry(seats)
	})
}

// expectOneEntry sends the copies of a command 2 ms apart.
func (s *scene) expectOneEntry(seats []*wire) {
	before := s.leader().replica.Position().Applied
	for _, w := range seats {
		w.send("INCR n")
		time.Sleep(2 * time.Millisecond)
	}
	expectAll(seats, "1")
	time.Sleep(100 * time.Millisecond)
	if entries := s.leader().replica.Position().Applied - before; entries != 1 {
		s.t.Errorf("%d entries", entries)
	}
}
