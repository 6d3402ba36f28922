package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/seed"
)

// TestBarrier: in each round nobody begins before all have come, nor goes on before all are done, whichever replies are lost. More
// participants than it has places take turns.
func TestBarrier(t *testing.T) {
	seeded := seed.New(t, *seedFlag)
	bubble.Test(t, func(t *testing.T) {
		s := serve(t)
		rng, losses := rand.New(rand.NewPCG(seeded, 0)), rand.New(rand.NewPCG(seeded, 1))
		s.lose = func(string) bool { return losses.IntN(20) == 0 } // with the lock held
		const places, rounds = 3, 8
		var entries, inside, began, ended atomic.Int64
		var all sync.WaitGroup
		for range 2 * places {
			pause := time.Duration(rng.IntN(1000)) * time.Millisecond
			all.Go(func() {
				cl := s.client()
				defer cl.Close()
				ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
				defer cancel()
				for entries.Add(1) <= places*rounds {
					time.Sleep(pause)
					p, err := cl.Barrier("work", places).Enter(ctx)
					if err != nil {
						t.Error(err)
						return
					}
					if n := inside.Add(1); n > places {
						t.Errorf("%d work together", n)
					}
					due := (began.Add(1) + places - 1) / places * places // participants of this round and those before
					time.Sleep(pause)
					ended.Add(1)
					if n := began.Load(); n < due && pause > 500*time.Millisecond { // several lost replies in a row delay a client
						t.Errorf("%d of %d have begun after %v", n, due, pause)
					}
					inside.Add(-1)
					if err := p.Leave(ctx); err != nil {
						t.Error(err)
					}
					if n := ended.Load(); n < due {
						t.Errorf("left after %d of %d were done", n, due)
					}
				}
			})
		}
		all.Wait()
		if n := ended.Load(); n != places*rounds {
			t.Errorf("%d took part", n)
		}
	})
}

// TestBarrierWithoutOne: a participant that dies inside holds the others up until its lease ends; one that doesn't come, until they
// give up.
func TestBarrierWithoutOne(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := serve(t)
		ctx := context.Background()
		dead, cl := s.client(), s.client()
		defer cl.Close()
		passed := make(chan error)
		go func() {
			_, err := dead.Barrier("work", 2, WithTTL(5*time.Second)).Enter(ctx)
			passed <- err
		}()
		p, err := cl.Barrier("work", 2).Enter(ctx)
		if err := errors.Join(err, <-passed); err != nil {
			t.Fatal(err)
		}
		dead.Close()
		began := time.Now()
		if err := p.Leave(ctx); err != nil {
			t.Error(err)
		}
		if d := time.Since(began); d < time.Second || d > 6*time.Second {
			t.Errorf("left after %v", d)
		}
		bound, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := cl.Barrier("work", 2).Enter(bound); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("alone: %v", err)
		}
		if v, err := cl.Do(ctx, "EXISTS", "work"); v != int64(0) || err != nil {
			t.Errorf("who gave up still takes part: %v %v", v, err)
		}
		for _, n := range []int{0, BarrierMax + 1} {
			if _, err := cl.Barrier("work", n).Enter(ctx); err == nil {
				t.Error(fmt.Sprint("a barrier for ", n))
			}
		}
	})
}
