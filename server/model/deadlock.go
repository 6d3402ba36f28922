package model

import (
	"cmp"
	"slices"
	"strconv"
)

// queuesMax is the number of locks that the search for a deadlock reads.
const queuesMax = 1000

// LongestQueues returns the names of the locks whose queues have waited longest. It reorders contended.
func LongestQueues(contended []Contention) (names []string) {
	slices.SortStableFunc(contended, func(a, b Contention) int { return cmp.Compare(b.Waited, a.Waited) })
	for _, l := range contended {
		if l.Waiting > 0 && len(names) < queuesMax {
			names = append(names, l.Name)
		}
	}
	return names
}

// identity is a reason to take a holder and a waiter for the same client: a field of LOCK.INFO has the same value, within a user.
type identity struct{ user, field, value string }

// identities returns those of a client, the most specific first.
func identities(c *Client) []identity {
	ids := []identity{{c.User, "owner", c.Owner}, {c.User, "session", ""}, {c.User, "client-name", c.Name}}
	if c.Session != 0 {
		ids[1].value = strconv.FormatInt(c.Session, 10)
	}
	return slices.DeleteFunc(ids, func(id identity) bool { return id.value == "" })
}

// Wait is an edge of the wait-for graph: a holder of one lock is in the queue of another.
type Wait struct {
	Holder       *Client
	Holds, Wants *Lock
	Match        string // the field of their identity
}

// waitGraph has the locks that each identity waits for.
type waitGraph struct {
	wanted map[identity][]*Lock
	live   map[*Lock]bool // their queues can advance
}

// add adds the queue of a lock. It omits an identity that also holds the lock: threads of one process take turns.
func (g *waitGraph) add(l *Lock) {
	seen := map[identity]bool{}
	for _, h := range l.Holders {
		for _, id := range identities(&h.Client) {
			seen[id] = true
		}
	}
	for _, w := range l.Waiters {
		for _, id := range identities(&w) {
			if !seen[id] {
				g.wanted[id], seen[id] = append(g.wanted[id], l), true
			}
		}
	}
}

// blocker returns a wait that keeps the queue of a lock from advancing. A full semaphore advances if any holder releases it, and another
// lock only if all do.
func (g *waitGraph) blocker(l *Lock) (first Wait, blocked bool) {
	n := int64(0)
	for i := range l.Holders {
		h := &l.Holders[i]
		for _, id := range identities(&h.Client) {
			if at := slices.IndexFunc(g.wanted[id], func(l *Lock) bool { return !g.live[l] }); at >= 0 && !h.Reserved {
				first, n = cmp.Or(first, Wait{&h.Client, l, g.wanted[id][at], id.field}), n+1
				break
			}
		}
	}
	if l.Mode == ModePermits && l.Holding >= l.Permits {
		return first, n == l.Holding
	}
	return first, n > 0
}

// Deadlock is a cycle of waits, and the path of waits that leads to it from a lock outside it.
type Deadlock struct{ Path, Cycle []Wait }

// FindDeadlock returns a possible deadlock that blocks start, or nil. queued has the locks of LongestQueues, and nil for a free one.
// It eliminates the locks whose queues can advance. Each remaining lock then waits for another one, so any walk ends in a cycle.
func FindDeadlock(start *Lock, queued []*Lock) *Deadlock {
	g := waitGraph{wanted: map[identity][]*Lock{}, live: map[*Lock]bool{}}
	locks := []*Lock{start}
	g.add(start)
	for _, l := range queued {
		if l.State() == Held && l.Key != start.Key {
			locks = append(locks, l)
			g.add(l)
		}
	}
	for before := 0; before != len(locks); {
		before = len(locks)
		locks = slices.DeleteFunc(locks, func(l *Lock) bool {
			_, blocked := g.blocker(l)
			g.live[l] = !blocked
			return !blocked
		})
	}
	var walk []Wait
	for l := start; !g.live[l]; {
		if at := slices.IndexFunc(walk, func(w Wait) bool { return w.Holds == l }); at >= 0 {
			return &Deadlock{walk[:at], walk[at:]}
		}
		w, _ := g.blocker(l)
		walk, l = append(walk, w), w.Wants
	}
	return nil
}
