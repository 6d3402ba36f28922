package locks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/internal/model"
	"github.com/redfence/redfence/server/printable"
)

// queuesMax is the number of locks that the search for a deadlock reads.
const queuesMax = 1000

// queuedLocks returns the held locks whose queues have waited longest, or none after an error.
func queuedLocks(ctx context.Context, c *operator.Conn) (locks []*model.Lock) {
	v, _ := c.Do(ctx, "lock.contention", "count", countMax)
	contended := model.ParseContention(operator.Value(v))
	slices.SortStableFunc(contended, func(a, b model.Contention) int { return cmp.Compare(b.Waited, a.Waited) })
	var commands [][]any
	for _, l := range contended {
		if l.Waiting > 0 && len(commands) < queuesMax {
			commands = append(commands, []any{"lock.info", l.Name})
		}
	}
	replies, _ := c.DoAll(ctx, commands)
	for _, v := range replies {
		if l := model.ParseLock(operator.Value(v)); l.State() == model.Held {
			locks = append(locks, l)
		}
	}
	return locks
}

// identity is a reason to take a holder and a waiter for the same client: a field of LOCK.INFO has the same value, within a user.
type identity struct{ user, field, value string }

// identities returns those of a client, the most specific first.
func identities(c *model.Client) []identity {
	ids := []identity{{c.User, "owner", c.Owner}, {c.User, "session", ""}, {c.User, "client-name", c.Name}}
	if c.Session != 0 {
		ids[1].value = strconv.FormatInt(c.Session, 10)
	}
	return slices.DeleteFunc(ids, func(id identity) bool { return id.value == "" })
}

// wait is an edge of the wait-for graph: a holder of one lock is in the queue of another.
type wait struct {
	holder       *model.Client
	holds, wants *model.Lock
	match        string // the field of their identity
}

// waitGraph has the locks that each identity waits for.
type waitGraph struct {
	wanted map[identity][]*model.Lock
	live   map[*model.Lock]bool // their queues can advance
}

// add adds the queue of a lock. It omits an identity that also holds the lock: threads of one process take turns.
func (g *waitGraph) add(l *model.Lock) {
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
func (g *waitGraph) blocker(l *model.Lock) (first wait, blocked bool) {
	n := int64(0)
	for i := range l.Holders {
		h := &l.Holders[i]
		for _, id := range identities(&h.Client) {
			if at := slices.IndexFunc(g.wanted[id], func(l *model.Lock) bool { return !g.live[l] }); at >= 0 && !h.Reserved {
				first, n = cmp.Or(first, wait{&h.Client, l, g.wanted[id][at], id.field}), n+1
				break
			}
		}
	}
	if l.Mode == model.ModePermits && l.Holding >= l.Permits {
		return first, n == l.Holding
	}
	return first, n > 0
}

// deadlock is a cycle of waits, and the path of waits that leads to it from a lock outside it.
type deadlock struct{ path, cycle []wait }

// findDeadlock returns a possible deadlock that blocks start, or nil. It eliminates the locks whose queues can advance. Each remaining lock
// then waits for another one, so any walk ends in a cycle.
func findDeadlock(start *model.Lock, queued []*model.Lock) *deadlock {
	g := waitGraph{wanted: map[identity][]*model.Lock{}, live: map[*model.Lock]bool{}}
	locks := []*model.Lock{start}
	g.add(start)
	for _, l := range queued {
		if l.Key != start.Key {
			locks = append(locks, l)
			g.add(l)
		}
	}
	for before := 0; before != len(locks); {
		before = len(locks)
		locks = slices.DeleteFunc(locks, func(l *model.Lock) bool {
			_, blocked := g.blocker(l)
			g.live[l] = !blocked
			return !blocked
		})
	}
	var walk []wait
	for l := start; !g.live[l]; {
		if at := slices.IndexFunc(walk, func(w wait) bool { return w.holds == l }); at >= 0 {
			return &deadlock{walk[:at], walk[at:]}
		}
		w, _ := g.blocker(l)
		walk, l = append(walk, w), w.wants
	}
	return nil
}

// text describes the deadlock. d may be nil.
func (d *deadlock) text() string {
	if d == nil {
		return ""
	}
	var b strings.Builder
	b.WriteString("Possible deadlock:\n")
	for _, w := range slices.Concat(d.path, d.cycle) {
		fmt.Fprintf(&b, "  %s holds %s and waits for %s (matched by %s)\n",
			clientName(*w.holder), printable.Name(w.holds.Key), printable.Name(w.wants.Key), strings.ReplaceAll(w.match, "-", " "))
	}
	fmt.Fprintf(&b, "Threads can share a name or a session, so check that it persists. It ends when a wait times out,\n"+
		"or when a lock of the cycle, such as %s, expires or is broken.\n", printable.Name(d.cycle[0].holds.Key))
	return b.String()
}

// object returns the deadlock for programs. d may be nil.
func (d *deadlock) object() any {
	if d == nil {
		return nil
	}
	list := func(waits []wait) (out []any) {
		for _, w := range waits {
			out = append(out, map[any]any{"holder": clientObject(w.holder), "holds": w.holds.Key, "waits-for": w.wants.Key, "match": w.match})
		}
		return out
	}
	return map[any]any{"path": list(d.path), "cycle": list(d.cycle)}
}
