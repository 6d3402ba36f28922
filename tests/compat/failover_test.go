package compat_test

import (
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
)

var (
	failover    = flag.Bool("failover", false, "run TestFailover (make compat-failover)")
	onlyFault   = flag.String("fault", "", "run the faults whose name begins with this")
	alwaysRedis = flag.Bool("redis", false, "run every client of TestFailover on Redis too, not only those that miss a bound")
)

const (
	// giveUpAfter is how long a client is asked for its next lock. It is also the bound of the faults that have no shorter one.
	giveUpAfter = 30 * time.Second
	// retryPause follows a try that failed.
	retryPause = 50 * time.Millisecond
	// headStart is how much sooner the victim accepts a connection than the other machines, before the fault.
	headStart = 100 * time.Millisecond
	// redisRuns is how often a client may run on Redis.
	redisRuns = 3
	// heldLease is the lease of a holder. The programs have the same, and renew it after each third.
	heldLease = 30 * time.Second
)

// TestFailover measures how long each client that finds a node by itself has no lock after each fault of its node. A client that misses
// a bound suffers the same fault on Redis.
func TestFailover(t *testing.T) {
	if !*failover {
		t.Skip("make compat-failover runs it")
	}
	if err := havePrograms("redis-server"); err != nil || runtime.GOOS != "linux" {
		testenv.Missing(t, "Linux, and redis-server on PATH")
	}
	clients := prepareClients(t)
	table := readFailovers(t)
	for _, f := range faults {
		for _, mode := range sentinelOrCluster {
			group := slices.DeleteFunc(slices.Clone(clients), func(c contender) bool { return c.servers() != mode })
			if len(group) > 0 && strings.HasPrefix(f.name, *onlyFault) {
				t.Run(f.name+", "+mode, func(t *testing.T) { f.measure(t, mode, group, table) })
			}
		}
	}
	if *record {
		table.write(t)
	}
}

// measure runs the fault on Redfence, and on Redis for the clients that miss its bound.
func (f *fault) measure(t *testing.T, mode string, clients []contender, table failovers) {
	ours := f.try(t, "Redfence", startRedfence, mode, clients)
	theirs := f.tryOnRedis(t, mode, slices.DeleteFunc(slices.Clone(clients), func(c contender) bool {
		return c.library == goClient || f.met(ours[c.name()]) && !*alwaysRedis
	}))
	for _, c := range clients {
		o, ran := ours[c.name()]
		if !ran {
			continue
		}
		if onRedis, ran := theirs[c.name()]; ran && !f.met(o) {
			o.Redis = &onRedis
		}
		table.set(c.variant, f, o)
		if err := f.judge(c.variant, o); err != nil {
			t.Error(err)
		}
	}
}

// tryOnRedis returns the outcome of each client's first run that misses the bound, or else of its last. The time of a driver that polls
// depends on the moment of the fault, so one run that meets the bound proves little.
func (f *fault) tryOnRedis(t *testing.T, mode string, clients []contender) map[string]outcome {
	outcomes := map[string]outcome{}
	for range redisRuns {
		maps.Copy(outcomes, f.try(t, "Redis", startRedisFor, mode, clients))
		clients = slices.DeleteFunc(clients, func(c contender) bool { return !f.met(outcomes[c.name()]) || *alwaysRedis })
	}
	return outcomes
}

// try starts servers and clients, causes the fault, and returns the outcomes by the clients' names. All end before it returns.
func (f *fault) try(t *testing.T, product string, start func(*testing.T, string, bool) servers, mode string, clients []contender) map[string]outcome {
	outcomes := map[string]outcome{}
	if len(clients) == 0 {
		return outcomes
	}
	t.Run(product, func(t *testing.T) {
		tr := &trial{t: t, fault: f, servers: start(t, mode, f.mapsPorts)}
		tr.victim = tr.servers.master()
		for _, c := range clients {
			tr.clients = append(tr.clients, &subject{contender: c})
		}
		tr.run()
		for _, c := range tr.clients {
			outcomes[c.name()] = c.outcome
			fmt.Printf("%-52s %-16s %-8s %s\n", c.name(), f.name, product, c.outcome)
			if !f.met(c.outcome) || *only != "" {
				fmt.Print(strings.Join(c.errors, ""))
			}
			if log := c.end(); c.outcome.Lost || c.outcome.NoStart {
				fmt.Printf("%.1000s\n", log)
			}
		}
	})
	return outcomes
}

// trial is one fault of one machine, with all clients connected to it.
type trial struct {
	t       *testing.T
	fault   *fault
	servers servers
	victim  int // index of the machine that suffers the fault
	clients []*subject
}

// subject is a client in a trial.
type subject struct {
	contender
	session
	tries   int
	errors  []string // lines: why tries failed, without repetitions
	holder  string   // the owner and token of the lock that it renews
	outcome outcome
}

// addresses returns what the clients are told. The victim comes first, which is the worst case for a client that asks in order.
func (tr *trial) addresses() (told []string) {
	machines := tr.servers.machines()
	for i := range machines {
		told = append(told, machines[(tr.victim+i)%len(machines)].Ports()[0].Outer)
	}
	return told
}

func (tr *trial) run() {
	tr.delayOthers(headStart)
	tr.connect()
	if tr.fault.demotes {
		tr.servers.demote(tr.victim)
	}
	tr.each(func(c *subject) {
		if c.outcome.NoStart {
			return
		}
		machine, ok := tr.nextLock(c, time.After(giveUpAfter), time.Now(), -1)
		c.outcome.Left = ok && machine != tr.victim
		if !ok || c.outcome.Left && !tr.fault.demotes {
			tr.t.Errorf("%s is not connected to the master before the fault:\n%s", c.name(), strings.Join(c.errors, ""))
		}
	})
	if tr.fault.holds {
		tr.each(tr.hold)
	}
	if tr.t.Failed() {
		tr.t.FailNow()
	}
	tr.delayOthers(0)
	tr.suffer()
	if tr.fault.holds {
		tr.checkHolders()
	}
}

// each calls f for all clients at the same time, and waits.
func (tr *trial) each(f func(*subject)) {
	var all sync.WaitGroup
	for _, c := range tr.clients {
		all.Go(func() { f(c) })
	}
	all.Wait()
}

// delayOthers makes the other machines slow to accept, so that a client that asks all Sentinels at once chooses the victim's.
func (tr *trial) delayOthers(d time.Duration) {
	for _, i := range others(tr.victim) {
		tr.servers.machines()[i].Delay(d)
	}
}

// connect starts the clients, a few at a time, and waits for the first lock of each.
func (tr *trial) connect() {
	var all sync.WaitGroup
	defer all.Wait()
	slots := make(chan struct{}, atOnce)
	for _, c := range tr.clients {
		slots <- struct{}{}
		c.session = c.start(tr.t, tr.addresses())
		all.Go(func() {
			_, ok := tr.nextLock(c, time.After(programLimit), time.Now(), -1)
			c.outcome.NoStart = !ok
			<-slots
		})
	}
}

// suffer causes the fault, and has each client try until it holds a lock of another machine.
func (tr *trial) suffer() {
	tr.fault.cause(tr.servers, tr.victim)
	began := time.Now().Add(tr.fault.outage)
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() {
		tr.each(func(c *subject) {
			if c.outcome.Left || c.outcome.NoStart {
				return
			}
			c.errors = nil
			_, ok := tr.nextLock(c, time.After(time.Until(began)+giveUpAfter), began, tr.victim)
			c.outcome.Stuck = !ok
			if ok {
				c.outcome.Seconds = time.Since(began).Round(100 * time.Millisecond).Seconds()
			}
		})
	})
	if tr.fault.outage > 0 {
		<-time.After(time.Until(began)) // the length of the outage is part of the fault
		tr.servers.restart(others(tr.victim)...)
	}
}

// nextLock has a client try until it holds a lock, and returns the machine that granted it. A lock of the machine except doesn't count:
// a Redis master grants locks in a partition, and loses them afterwards. Every try is for a new name, since a try whose reply is lost
// may hold its lock until the lease ends.
func (tr *trial) nextLock(c *subject, limit <-chan time.Time, began time.Time, except int) (machine int, ok bool) {
	for {
		c.tries++
		name := c.lockName(fmt.Sprint(c.tries))
		select {
		case err := <-c.ask("try", name):
			if err == nil {
				machine = tr.lastToReceive(name)
				if machine != except {
					return machine, true
				}
				err = errFromVictim
			}
			c.note(began, err)
			if err == errEnded {
				return 0, false
			}
		case <-limit:
			c.note(began, errTooLate)
			return 0, false
		}
		<-time.After(retryPause)
	}
}

// lastToReceive returns the machine to which a client last sent a name.
func (tr *trial) lastToReceive(name string) (machine int) {
	var last time.Time
	for i, m := range tr.servers.machines() {
		if at := m.LastReceived(name); at.After(last) {
			machine, last = i, at
		}
	}
	if last.IsZero() {
		tr.t.Errorf("%s was locked without the machines' outer ports", name)
	}
	return machine
}

// hold has a client take a lock through a second connection or pool, which does nothing but renew it.
func (tr *trial) hold(c *subject) {
	if c.outcome.NoStart {
		return
	}
	name := c.lockName("held")
	select {
	case err := <-c.ask("hold", name):
		c.holder = tr.servers.holder(tr.victim, name)
		if err != nil || c.holder == "" || tr.lastToReceive(name) != tr.victim {
			tr.t.Errorf("%s holds no lock through the master: %v", c.name(), err)
		}
	case <-time.After(programLimit):
		tr.t.Errorf("%s: %v", c.name(), errTooLate)
	}
}

// checkHolders waits until every lease from before the fault has ended, and notes which locks have another holder or none.
func (tr *trial) checkHolders() {
	survivor := others(tr.victim)[0]
	awaitLease(tr.t, tr.servers, survivor)
	for _, c := range tr.clients {
		c.outcome.Lost = tr.servers.holder(survivor, c.lockName("held")) != c.holder
	}
}

// lockName returns a name that no other client or try has, and that is no part of another name.
func (c *subject) lockName(try string) string {
	return fmt.Sprintf("%s%s:%s:%s:%s:", namePrefix, c.library.slug(), c.mode, c.settings(), try)
}

// note keeps the reason of a failed try for the output, unless it repeats the last one.
func (c *subject) note(began time.Time, err error) {
	const most = 8
	reason := fmt.Sprintf("%.200s\n", lockNames.ReplaceAllString(err.Error(), "NAME"))
	if n := len(c.errors); n == 0 || n < most && !strings.HasSuffix(c.errors[n-1], reason) {
		c.errors = append(c.errors, fmt.Sprintf("    %5.1f s: %s", time.Since(began).Seconds(), reason))
	}
}
