package compat_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

const (
	listsLease = 6 * time.Second
	// listsPause separates two calls of a worker.
	listsPause = 50 * time.Millisecond
)

// span is a time in which a worker may rely on its lock.
type span struct{ from, until time.Time }

// worker is an instance in a contest. Only its atomic fields may be read while it works.
type worker struct {
	*instance
	spans   []span
	lost    int
	slowest time.Duration

	calls, turns atomic.Int64
	heldFor      atomic.Int64 // nanoseconds of the latest turn
}

// lease sends an acquire or a renewal, and records the span that it grants.
func (w *worker) lease(request ...any) bool {
	sent := time.Now()
	ok := w.ask(request...).ok
	if ok {
		w.spans = append(w.spans, span{time.Now(), sent.Add(listsLease * 99 / 100)}) // libraries allow 1 % for drift
	}
	w.slowest = max(w.slowest, time.Since(sent))
	w.calls.Add(1)
	return ok
}

// hold renews the acquired lock once, and then while keep is set, unless the lease expires. Then it releases the lock.
func (w *worker) hold(keep *atomic.Bool) {
	began := time.Now()
	for again := true; again; again = keep.Load() {
		until := w.spans[len(w.spans)-1].until
		<-time.After(listsPause)
		w.lease("extend")
		w.heldFor.Store(int64(time.Since(began)))
		if time.Now().After(until) {
			w.lost++
			break
		}
	}
	for i, s := range w.spans {
		if now := time.Now(); s.until.After(now) {
			w.spans[i].until = now
		}
	}
	w.ask("release") // may fail while a master is down
	w.turns.Add(1)
}

func (w *worker) overlaps(other *worker) bool {
	return slices.ContainsFunc(w.spans, func(a span) bool {
		return slices.ContainsFunc(other.spans, func(b span) bool {
			return a.from.Before(a.until) && b.from.Before(b.until) && a.from.Before(b.until) && b.from.Before(a.until)
		})
	})
}

// contest is one lock for each library. The old instance first keeps it against the new one, and then they take turns.
type contest struct {
	t         *testing.T
	old, next []*worker
	keep      atomic.Bool
	stop      func()
}

func startContest(t *testing.T, name string, old, next []*instance) *contest {
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	c := &contest{t: t, stop: func() { cancel(); running.Wait() }}
	t.Cleanup(c.stop)
	c.keep.Store(true)
	acquire := func(w *worker) bool { return w.lease("acquire", listsLease.Milliseconds(), name) }
	contend := func(w *worker, pause time.Duration) {
		for <-time.After(pause); ctx.Err() == nil; <-time.After(pause) {
			if acquire(w) {
				w.hold(&c.keep)
			}
		}
	}
	for i := range old {
		holder, rival := &worker{instance: old[i]}, &worker{instance: next[i]}
		c.old, c.next = append(c.old, holder), append(c.next, rival)
		process.Until(t, holder.prefix+name+" is acquired", func() bool { return acquire(holder) })
		// Different pauses keep the two from splitting the votes in every attempt.
		running.Go(func() { holder.hold(&c.keep); contend(holder, listsPause*3/2) })
		running.Go(func() { contend(rival, listsPause) })
	}
	return c
}

// run takes the contest through both parts, and checks the result. victim is the server to kill, or nil.
func (c *contest) run(victim killable) {
	if victim != nil {
		c.outage(victim)
	} else if *movingFull {
		for _, w := range c.old {
			process.Until(c.t, w.prefix+" outlives its first lease", func() bool { return w.heldFor.Load() > int64(listsLease+time.Second) })
		}
	}
	c.await(callsOf)
	c.keep.Store(false)
	c.await(turnsOf)
	if victim != nil && *movingFull { // slow: a missed release can block the name for a lease
		c.outage(victim)
		c.await(turnsOf)
	}
	c.stop()
	for i, w := range c.old {
		if w.overlaps(c.next[i]) {
			c.t.Errorf("%s %s and %s held the lock at once", w.prefix, w.list, c.next[i].list)
		}
		if victim == nil && w.lost+c.next[i].lost > 0 {
			c.t.Errorf("%s %s or %s lost the lock without a kill", w.prefix, w.list, c.next[i].list)
		}
	}
}

// outage kills a server, and starts it again when calls of every worker have returned without it. It lasts at most a lease, because
// ioredis can keep a command for a dead server for over a minute.
func (c *contest) outage(victim killable) {
	victim.Kill()
	killed, behind := time.Now(), c.behind(callsOf)
	process.Until(c.t, "the outage ends", func() bool { return behind() == nil || time.Since(killed) > listsLease })
	victim.Start()
	victim.Ready()
}

func callsOf(w *worker) int64 { return w.calls.Load() }
func turnsOf(w *worker) int64 { return w.turns.Load() }

// behind returns a function that finds a worker whose count hasn't risen twice from now on, or nil. The first rise may be in progress.
func (c *contest) behind(count func(*worker) int64) func() *worker {
	want := map[*worker]int64{}
	for _, w := range slices.Concat(c.old, c.next) {
		want[w] = count(w) + 2
	}
	return func() *worker {
		for w, n := range want {
			if count(w) < n {
				return w
			}
		}
		return nil
	}
}

// await waits until no worker is behind.
func (c *contest) await(count func(*worker) int64) {
	behind := c.behind(count)
	defer func() {
		if w := behind(); w != nil {
			c.t.Logf("%s %s is stuck at %d calls and %d turns", w.prefix, w.list, callsOf(w), turnsOf(w))
		}
	}()
	process.UntilWithin(c.t, programLimit, "every worker makes progress", func() bool { return behind() == nil })
}

func (c *contest) summary() string {
	turns, lost, slowest := int64(0), 0, c.old[0]
	for _, w := range slices.Concat(c.old, c.next) {
		turns, lost = turns+w.turns.Load(), lost+w.lost
		if w.slowest > slowest.slowest {
			slowest = w
		}
	}
	return fmt.Sprintf("%d turns, %d lost, slowest call %s %d ms", turns, lost, slowest.prefix, slowest.slowest.Milliseconds())
}
