package clients_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

var packages = flag.String("packages", "", "run TestDisturbances with the clients of this commit, which make has built in tmp/workers")

// A variant is a client in one environment.
type variant struct {
	label, client string
	hasLoop       bool
	slow          bool
	loop          string // the variable LOOP of the worker
}

var variants = []variant{
	{label: goClient, client: goClient},
	{label: "Python", client: "Python"},
	{label: "asyncio", client: "asyncio", hasLoop: true},
	{label: "Node", client: "Node", hasLoop: true},
	{label: javaClient, client: javaClient, loop: "virtual"},
	{label: "uvloop", client: "asyncio", hasLoop: true, slow: true, loop: "uvloop"},
	{label: "eager tasks", client: "asyncio", hasLoop: true, slow: true, loop: "eager"},
	{label: "platform threads", client: javaClient, slow: true},
}

const (
	smallPool = 4 // connections of a Python worker in the mode small
	anyError  = "^(lost|error)"
)

type disturbance struct {
	name    string
	disturb func(*trial)
	clients []string // or their loops; by default all
	steps   []string // likewise
	// ttl is the lease at every step. By default that outlasts the test, so that no lock expires by itself, except at the renewal.
	ttl time.Duration
}

var disturbances = []disturbance{
	{name: "blocked", disturb: blocked, ttl: shortLease},
	{name: "starved thread and reset", disturb: starved(resetBefore), clients: []string{"virtual"}, steps: []string{waitStep}},
	{name: "starved thread and restart", disturb: starved(restarted), clients: []string{"virtual"}, steps: []string{waitStep}},
	{name: "reset before", disturb: resetBefore},
	{name: "reset during", disturb: resetDuring},
	{name: "NOPERM", disturb: denied},
	{name: "NOPERM in a BLPOP", disturb: deniedInBLPOP, clients: sharingClients, steps: []string{renewalStep}},
	{name: "close during", disturb: closedDuring},
	{name: "close after", disturb: closedAfter, steps: []string{handoverStep}},
	{name: "full pool", disturb: fullPool, clients: append([]string{goClient}, sharingClients...)},
	{name: "restart", disturb: restarted, ttl: 20 * time.Second}, // a lease that remains must expire within process.Wait
	{name: "short pauses", disturb: shortPauses, clients: []string{"asyncio"}, steps: []string{acquireStep}},
}

// TestDisturbances runs a program that acquires, waits, renews, hands over and releases, once for each disturbance at each step.
// trial_test.go has the program and the checks. The test runs alone, since it would delay the short leases of TestScenarios.
func TestDisturbances(t *testing.T) {
	var running sync.WaitGroup // unlike t.Parallel, it lets all variants run at once
	defer running.Wait()
	for _, vr := range variants {
		if vr.slow && !*slow {
			continue // make clients-full
		}
		running.Go(func() {
			t.Run(vr.label, func(t *testing.T) {
				for _, d := range disturbances {
					if d.clients == nil || slices.Contains(d.clients, vr.client) || slices.Contains(d.clients, vr.loop) {
						t.Run(d.name, func(t *testing.T) { d.run(t, vr) })
					}
				}
			})
		})
	}
}

// run disturbs each step in turn. A worker serves until it is closed, or a trial has failed.
func (d disturbance) run(t *testing.T, vr variant) {
	s := scene{t: t, observer: process.Start(t, 1).Nodes[0]}
	s.setUser("app", "on >secret ~* +@all")
	s.takes(busyLock)
	var v *valve
	var w *worker
	for _, st := range steps {
		if d.steps != nil && !slices.Contains(d.steps, st.name) {
			continue
		}
		if w == nil {
			v = startValve(t, s.observer.Client)
			w = startProgram(t, vr.command(t), vr.client, small, "app", v.addr)
		}
		r := &trial{scene: s, variant: vr, valve: v, w: w, step: st, name: st.name, ttl: cmp.Or(d.ttl, longLease), excused: map[*hold]string{}}
		if st.name == renewalStep {
			r.ttl = cmp.Or(d.ttl, 2*shortLease)
		}
		passed := t.Run(st.name, func(t *testing.T) {
			r.t, w.t, v.t = t, t, t
			r.run(d.disturb)
		})
		w.t, v.t = t, t
		if !passed || w.closed {
			v.open()
			w.checkOutput()
			w = nil
		}
	}
	if w != nil {
		w.checkOutput()
	}
}

func (vr variant) command(t *testing.T) []string {
	command := program(t, vr.client, workerArgument)
	path := []string{os.Getenv("PYTHONPATH")}
	if *packages != "" {
		command, path = releasedProgram(t, command, vr.client, *packages), append(path, filepath.Join(releasedWorkers(t, *packages), "client/python/src"))
	}
	const script = `export LOOP="$0" PYTHONPATH="$1"; shift; exec "$@"` // env takes a program with = in its path for a variable
	return append([]string{"sh", "-c", script, vr.loop, strings.Trim(strings.Join(path, ":"), ":")}, command...)
}

// blocked: the process doesn't run until the rival has had the lock. An event loop is blocked by the program itself, after the reply has
// arrived: by the work of another lock, or by the last holder's next step.
func blocked(r *trial) {
	byItself := r.hasLoop && (r.step.name == acquireStep || r.step.name == handoverStep)
	switch {
	case !byItself:
		r.beginWithoutReply()
		r.w.signal(syscall.SIGSTOP)
		r.w.untilStopped()
	case r.step.name == acquireStep:
		r.valve.shutAt(r.onWire(r.step.command), func() {
			r.w.send("then", len(r.w.holds), "stop")
			r.excused[r.hold(r.name+":neighbor")] = anyError
			r.begin()
		})
		r.untilExecuted(r.step)
	default:
		r.w.send("then", r.holder.id, "stop")
		r.beginWithoutReply()
	}
	r.valve.open()
	if byItself {
		r.w.untilStopped()
	}
	process.Until(r.t, "the rival gets the lock", func() bool { return r.takes(r.name) })
	r.after = r.token()
	r.do("LOCK.RELEASE", r.name, rival)
	for _, h := range r.holds {
		if h.token > 0 || len(h.events) > 0 { // its work has begun
			r.excused[h] = anyError
		}
	}
	r.excused[r.probe], r.probeSince = anyError, time.Now()
	r.w.signal(syscall.SIGCONT)
}

// starved returns a disturbance during which the thread of an earlier waiter, for another lock, gets no CPU.
func starved(disturb func(*trial)) func(*trial) {
	return func(r *trial) {
		r.takes("probe:standby")
		standby := r.enqueue("mutex", "probe:standby", r.w)[0]
		r.holder.release() // its virtual thread would starve too
		r.w.start("starve", fmt.Sprint(standby.id), "").expect("ok")
		r.holds = nil
		r.holder = r.hold(r.name).granted(0)
		disturb(r)
	}
}

func resetBefore(r *trial) {
	r.valve.reset()
	if r.hasLoop {
		r.w.command("ECHO", "x") // so the loop has seen the reset
	}
	r.beginWithoutReply()
}

func resetDuring(r *trial) {
	r.beginWithoutReply()
	r.valve.reset()
	r.renewed()
}

// renewed opens the valve. If the step is the renewal, it waits for the next one.
func (r *trial) renewed() {
	if r.step.name == renewalStep {
		r.valve.shutAt(r.onWire("LOCK.EXTEND"), func() {})
	}
	r.valve.open()
}

// denied: one command gets NOPERM, which may fail its call. A holder keeps its lock, also if the application later blocks in BLPOP.
func denied(r *trial) {
	if slices.Contains(sharingClients, r.client) && len(r.commands) == 0 {
		r.w.command("ECHO", "x") // the package may borrow a client that is connected
	}
	r.valve.shutAt("-NOPERM", func() {
		r.setUser("app", "resetkeys ~probe:*")
		r.begin()
	})
	r.setUser("app", "allkeys")
	switch r.step.name {
	case acquireStep, handoverStep:
		r.excused[r.holder] = anyError
	case waitStep, releaseStep:
		r.excused[r.waiter] = anyError
	case renewalStep:
		r.renewed()
		r.block(smallPool - len(r.commands))
		r.renewed()
	}
}

func deniedInBLPOP(r *trial) {
	r.block(1)
	denied(r)
}

// closedDuring: the program closes its client during the step, and exits.
func closedDuring(r *trial) {
	r.beginWithoutReply()
	r.w.start("close", "", "").expect("ok")
	r.excuseAll()
}

// closedAfter: the program closes its client as soon as the release has returned. The waiter's work takes no time.
func closedAfter(r *trial) {
	r.w.send("then", r.holder.id, "close")
	r.waiter.leave()
	r.beginWithoutReply()
	r.excuseAll()
	delete(r.excused, r.holder)
	if r.hasLoop { // no work can outlast the close there
		r.excused[r.waiter] = "^error"
	}
}

func (r *trial) excuseAll() {
	r.w.closed = true
	for _, h := range append(r.holds, r.probe) {
		r.excused[h] = anyError
	}
}

// fullPool: the application needs all its connections during the step.
func fullPool(r *trial) {
	r.block(smallPool) // opens them
	r.checkCommands()
	r.valve.shutAt(`\nINFO\r|`+r.onWire(r.step.command), r.begin) // the first acquire may send CLIENT INFO
	r.block(smallPool)
	r.renewed()
}

func restarted(r *trial) {
	r.beginWithoutReply()
	r.observer.Kill()
	r.observer.Start()
	r.observer.Ready()
	r.excused[r.probe] = anyError
}

// shortPauses: acquires come at about the time at which the idle background task ends.
func shortPauses(r *trial) {
	for pause := 17 * time.Millisecond; pause < 23*time.Millisecond; pause += time.Millisecond {
		rateSince(time.Now(), []*hold{r.w.start("loop", "mutex", r.name, r.ttl, process.Wait, 0, 500*time.Millisecond, pause)})
	}
	r.begin()
}
