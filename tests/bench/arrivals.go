package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"
)

// phase is an open-loop load: requests arrive at random, whether or not earlier ones have been answered.
type phase struct {
	Rate    float64       `json:"locks_per_second"`
	Pollers int           `json:"pollers,omitempty"`
	Length  time.Duration `json:"length_ns"`
}

// requests returns the locks and polls a second.
func (p phase) requests() float64 { return p.Rate + float64(p.Pollers)/pollEvery.Seconds() }

// arrival is a request and its result.
type arrival struct {
	due, hold time.Duration // due counts from the end of the warm-up
	poll      bool          // it tries the held lock instead of taking its own
	took      time.Duration // from due, so a generator that falls behind hides no latency
	err       error
}

// schedule returns Poisson arrivals for consecutive phases. The first phase starts early, as a warm-up.
func schedule(seed uint64, phases ...phase) (all []arrival) {
	rng := rand.New(rand.NewPCG(seed, 0))
	from, to := -openWarmUp, time.Duration(0)
	for _, p := range phases {
		to += p.Length
		rate := p.requests()
		gap := func() time.Duration { return time.Duration(rng.ExpFloat64() / rate * float64(time.Second)) }
		for due := from + gap(); due < to; due += gap() {
			all = append(all, arrival{due: due, hold: time.Duration(rng.Int64N(int64(holdMax))), poll: rng.Float64()*rate > p.Rate})
		}
		from = to
	}
	return all
}

// play starts each arrival when it is due, and returns when all have their results. Polls try the lock held, whose name is also the
// prefix of the other locks.
func play(ctx context.Context, f fleet, held string, all []arrival, waitUntil func(time.Time)) {
	var running sync.WaitGroup
	start := time.Now().Add(openWarmUp)
	for i := range all {
		a := &all[i]
		waitUntil(start.Add(a.due))
		running.Go(func() {
			if a.poll {
				if err := f.worker(i, held).acquire(ctx); !errors.Is(err, errNotHad) {
					a.err = fmt.Errorf("a poll was not refused: error %v", err)
				}
				return
			}
			lock := f.worker(i, fmt.Sprint(held, ":", i))
			a.err = lock.acquire(ctx)
			a.took = time.Since(start) - a.due
			if a.err == nil {
				<-time.After(a.hold)
				a.err = lock.release(ctx)
			}
		})
	}
	running.Wait()
}

// latencies are the results of the arrivals of a period.
type latencies struct {
	Took   []float64 `json:"acquires_ms"` // failed ones too, but no polls
	Failed int       `json:"failed"`      // acquires, releases and polls
	Error  string    `json:"first_error,omitempty"`
}

func dueBetween(all []arrival, from, to time.Duration) (l latencies) {
	for _, a := range all {
		if a.due < from || a.due >= to {
			continue
		}
		if !a.poll {
			l.Took = append(l.Took, millis(a.took))
		}
		if a.err != nil {
			l.Failed++
			if l.Failed == 1 {
				l.Error = a.err.Error()
			}
		}
	}
	return l
}

// percentile returns milliseconds, or 0 without samples.
func (l latencies) percentile(p int) float64 {
	if len(l.Took) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(l.Took))[(len(l.Took)*p+99)/100-1]
}

func (l latencies) mean() (ms float64) {
	for _, took := range l.Took {
		ms += took / float64(len(l.Took))
	}
	return ms
}

func (l latencies) summary() string {
	return fmt.Sprintf("p50 %.2f ms, p99 %.2f ms, %d of %d failed", l.percentile(50), l.percentile(99), l.Failed, len(l.Took))
}

// offer runs phases on new connections. It returns the arrivals, and the nodes' usage. The report notes a change of leader.
func (s hostedSystem) offer(t *testing.T, r *report, seed uint64, phases ...phase) (all []arrival, used usage) {
	leader := s.leader()
	f, err := s.open(leader)
	if err != nil {
		t.Fatal(s.name, err)
	}
	defer f.close()
	all = schedule(seed, phases...)
	length := openWarmUp
	for _, p := range phases {
		length += p.Length
	}
	ctx, cancel := context.WithTimeout(t.Context(), length+hangWait)
	defer cancel()
	timer := newAlarm()
	defer timer.close()

	// A burst opens the connections, whose handshakes would otherwise be the p99. A request uses one twice.
	held := fmt.Sprint("open:", time.Now().UnixNano())
	burst := min(openBurst+int(2*phases[0].requests()*openSlowest.Seconds()), openConnections)
	play(ctx, f, held+":burst", make([]arrival, burst), func(time.Time) {})
	if phases[0].Pollers > 0 {
		lock := f.worker(0, held)
		if err := lock.acquire(ctx); err != nil {
			t.Error(s.name, err)
		}
		defer lock.release(ctx)
	}
	stop := s.meter(t, leader)
	play(ctx, f, held, all, timer.waitUntil)
	used = stop()
	if s.leader() != leader {
		r.Troubles = append(r.Troubles, fmt.Sprintf("%s, %s, %+v: the leader changed", t.Name(), s.name, phases))
	}
	return all, used
}
