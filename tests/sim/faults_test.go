package sim

import (
	"context"
	"math/rand/v2"
	"time"
)

// faults breaks things for a while, one after the other, as its seed says.
type faults struct {
	c   *cluster
	rng *rand.Rand
}

func (f *faults) run(d time.Duration) {
	if f.rng.IntN(3) > 0 {
		f.unequal(nil)
	}
	f.runKinds(d, []func(*node){
		f.partition, f.oneWay, f.crash, f.wallJump, f.handover, f.slow, f.reset, f.reject, f.restart, f.mtu, f.firewall, f.unequal,
	})
}

func (f *faults) runKinds(d time.Duration, kinds []func(*node)) {
	end := time.Now().Add(d)
	for time.Now().Before(end) {
		f.rest(500, 2500)
		victim := f.c.nodes[f.rng.IntN(3)]
		if l := f.c.leader(); l != nil && f.rng.IntN(2) == 0 {
			victim = l
		}
		kinds[f.rng.IntN(len(kinds))](victim)
	}
}

func (f *faults) rest(minMillis, maxMillis int) {
	time.Sleep(time.Duration(minMillis+f.rng.IntN(maxMillis-minMillis)) * time.Millisecond)
}

func (f *faults) note(what string, n *node) { f.c.timeline.Note("%s %s", what, n.id) }

func (f *faults) others(n *node, do func(host string)) {
	for _, o := range f.c.nodes {
		if o != n {
			do(o.host)
		}
	}
}

// partition cuts a node off from the other nodes; clients still reach it.
func (f *faults) partition(n *node) {
	f.note("cut off", n)
	f.others(n, func(host string) { f.c.net.Cut(n.host, host); f.c.net.Cut(host, n.host) })
	f.rest(200, 3000)
	f.others(n, func(host string) { f.c.net.Mend(n.host, host); f.c.net.Mend(host, n.host) })
	f.note("mended", n)
}

// oneWay lets a node hear and not speak, or speak and not hear.
func (f *faults) oneWay(n *node) {
	hears := f.rng.IntN(2) == 0
	f.note("one way", n)
	f.others(n, func(host string) {
		if hears {
			f.c.net.Cut(n.host, host)
		} else {
			f.c.net.Cut(host, n.host)
		}
	})
	f.rest(200, 3000)
	f.others(n, func(host string) { f.c.net.Mend(n.host, host); f.c.net.Mend(host, n.host) })
	f.note("mended", n)
}

func (f *faults) crash(n *node) {
	f.note("crash", n)
	n.crash()
	f.rest(50, 2000)
	n.start()
	f.note("restart", n)
}

func (f *faults) lostQuorum(n *node) {
	f.note("crash of all but", n)
	f.c.outage(time.Duration(1+f.rng.IntN(20))*time.Second, f.c.nodes[n.seat%3], f.c.nodes[(n.seat+1)%3])
}

func (f *faults) fullStop(n *node) {
	f.note("crash of all, including", n)
	f.c.outage(time.Duration(1+f.rng.IntN(20))*time.Second, f.c.nodes...)
}

// restart starts a crashed node again while the others still find out what became of it.
func (f *faults) restart(n *node) {
	f.note("crash and restart", n)
	n.crash()
	f.rest(0, 5)
	n.start()
}

// reject makes the port of a living node refuse one of the other nodes, or both. If it leads, both may elect another leader while it
// still serves its clients.
func (f *faults) reject(n *node) {
	spared := f.c.nodes[f.rng.IntN(3)]
	f.note("spares "+spared.id+" and rejects the others:", n)
	f.others(n, func(host string) {
		if host != spared.host {
			f.c.net.Reject(host, n.host, true)
			f.c.net.Reset(host, n.host)
		}
	})
	f.rest(200, 3000)
	f.others(n, func(host string) { f.c.net.Reject(host, n.host, false) })
	f.note("accepts", n)
}

// mtu makes a node's links drop large packets, and sends one.
func (f *faults) mtu(n *node) {
	f.note("small MTU", n)
	f.c.setMTU(n, smallMTU)
	_ = f.c.nodes[f.rng.IntN(3)].write(2*smallMTU, 100*time.Millisecond) // it may be stuck
	f.rest(1000, 5000)
	f.c.setMTU(n, 0)
	f.note("full MTU", n)
}

func (f *faults) firewall(n *node) {
	f.note("firewall before", n)
	f.c.firewall(n, true)
	f.rest(1000, 5000)
	f.c.firewall(n, false)
	f.note("no firewall before", n)
}

// wallJump sets a node's wall clock off by up to an hour.
func (f *faults) wallJump(n *node) {
	jump := time.Duration(f.rng.Int64N(int64(2*time.Hour))) - time.Hour
	n.wallJump.Store(int64(jump))
	f.note("wall clock "+jump.String(), n)
}

func (f *faults) handover(n *node) {
	f.note("handover", n)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	// A node that doesn't lead has nothing to hand over.
	_ = n.replica.Handover(ctx)
}

// slow delays what a node hears.
func (f *faults) slow(n *node) {
	f.note("slow", n)
	delay := time.Duration(20+f.rng.IntN(300)) * time.Millisecond
	f.others(n, func(host string) { f.c.net.Delay(host, n.host, delay) })
	f.rest(200, 2000)
	f.others(n, func(host string) { f.c.net.Delay(host, n.host, f.c.roundTrip/2) })
	f.note("fast", n)
}

// reset breaks a node's connections to the other nodes, some times in a row: what
// was on the way, a batch or its answer, is lost.
func (f *faults) reset(n *node) {
	f.note("connections reset", n)
	for range 1 + f.rng.IntN(30) {
		f.others(n, func(host string) { f.c.net.Reset(n.host, host) })
		f.rest(1, 60)
	}
}
