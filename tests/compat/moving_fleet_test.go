package compat_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// jobTime is how long a contender holds its lock, and then pauses.
const jobTime = 100 * time.Millisecond

// fleet is the clients of TestMoving. Each library has two programs. The first holds one lock throughout, which the second keeps trying to
// take, and both contend for another. A counter on each master stands for a library's fencing tokens.
type fleet struct {
	t        *testing.T
	ctx      context.Context
	cancel   func()
	workers  sync.WaitGroup
	holders  map[string]stepper       // by the name of the lock
	progress map[string]*atomic.Int64 // numbers that must rise after each step
}

func startFleet(t *testing.T, chains []preparedChain, addrs []string) *fleet {
	f := &fleet{t: t, holders: map[string]stepper{}, progress: map[string]*atomic.Int64{}}
	f.ctx, f.cancel = context.WithCancel(t.Context())
	t.Cleanup(f.workers.Wait)
	for _, chain := range chains {
		f.startLibrary(chain, urls(strings.Join(addrs, ",")))
	}
	for _, addr := range addrs {
		client, last := process.NewClient(addr), f.track("counter of "+addr)
		t.Cleanup(func() { client.Close() })
		f.repeat(jobTime/10, func() {
			if n, err := client.Incr(f.ctx, "counter").Result(); err == nil && last.Swap(n) >= n {
				t.Errorf("the counter of %s went back to %d", addr, n)
			}
		})
	}
	f.awaitProgress()
	return f
}

func (f *fleet) startLibrary(chain preparedChain, addresses string) {
	start := func() stepper { return startStepper(f.t, chain.run("renewing", addresses), time.Hour) }
	holder, rival, leader, job := start(), start(), chain.name+":leader", chain.name+":job"
	process.Until(f.t, leader+" is acquired", func() bool { return holder.ask("acquire", leader).ok })
	f.holders[leader] = holder
	var inside atomic.Int64
	turns := new(atomic.Int64)
	if *movingFull { // otherwise stale votes may block the lock until the end
		turns = f.track("turns at " + job)
	}
	contend := func(s stepper) {
		if !s.ask("acquire", job).ok {
			return
		}
		if inside.Add(1) > 1 {
			f.t.Errorf("%s has two holders", job)
		}
		<-time.After(jobTime)
		inside.Add(-1)
		turns.Add(1)
		s.ask("release", job) // may fail while a master is away
	}
	f.drive(holder, chain.name+":holder", func() { contend(holder) })
	f.drive(rival, chain.name+":rival", func() {
		contend(rival)
		if rival.ask("acquire", leader).ok {
			f.t.Errorf("a rival has taken %s", leader)
		}
	})
}

// drive repeats a program's work. In between the program locks a new name, which shows that it has reconnected.
func (f *fleet) drive(s stepper, role string, work func()) {
	locked, tries := f.track("new names of "+role), 0
	f.repeat(jobTime, func() {
		work()
		tries++
		if name := fmt.Sprint(role, tries); s.ask("acquire", name).ok && s.ask("release", name).ok {
			locked.Add(1)
		}
	})
}

func (f *fleet) track(name string) *atomic.Int64 {
	f.progress[name] = new(atomic.Int64)
	return f.progress[name]
}

func (f *fleet) repeat(pause time.Duration, work func()) {
	f.workers.Go(func() {
		for ; f.ctx.Err() == nil; <-time.After(pause) {
			work()
		}
	})
}

func (f *fleet) awaitProgress() {
	for name, n := range f.progress {
		before := n.Load()
		process.UntilWithin(f.t, 2*movingLease, name+" rises", func() bool { return n.Load() > before })
	}
}

// stop stops the workers, and checks that each holder still has its lock.
func (f *fleet) stop() {
	f.cancel()
	f.workers.Wait()
	for name, holder := range f.holders {
		if !holder.ask("release", name).ok {
			f.t.Errorf("%s was lost", name)
		}
	}
	for name, n := range f.progress {
		f.t.Logf("%s: %d", name, n.Load())
	}
}
