package proxy

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/internal/sleep"
)

// processes looks up the processes of clients in the background, and keeps them for the probes: see package origin.
type processes struct {
	mu    sync.Mutex
	found []finding // by number
	count uint64

	due chan *visit
}

// visit is the connection of a client.
type visit struct {
	origin origin.Origin
	conn   net.Conn
	left   chan struct{}
	leftAt atomic.Pointer[time.Time]
}

// finding is the process of a visit, as a line of origin.Origin.Report.
type finding struct {
	*visit
	number uint64
	line   string
}

// add has the process of a client looked up, unless leave is called before lookupDelay has passed.
func (ps *processes) add(o origin.Origin, conn net.Conn) (leave func()) {
	v := &visit{origin: o, conn: conn, left: make(chan struct{})}
	timer := time.AfterFunc(lookupDelay, func() {
		select {
		case ps.due <- v:
		case <-v.left:
		}
	})
	return func() {
		timer.Stop()
		v.leftAt.Store(new(time.Now()))
		close(v.left)
	}
}

// run looks up all clients that are due at once, until ctx ends. It pauses when lookups have taken more than their share of the time.
func (ps *processes) run(ctx context.Context, lookup func([]net.Conn) []origin.Process) {
	var paidUntil time.Time
	for visits := ps.takeDue(ctx); visits != nil; visits = ps.takeDue(ctx) {
		began, conns := time.Now(), make([]net.Conn, len(visits))
		for i, v := range visits {
			conns[i] = v.conn
		}
		ps.keep(visits, lookup(conns))
		paidUntil = began.Add(max(paidUntil.Sub(began), 0) + lookupShare*time.Since(began))
		sleep.For(time.Until(paidUntil)-lookupShare*lookupBurst, ctx.Done())
	}
}

// takeDue waits for at least one client. It returns nil when ctx ends.
func (ps *processes) takeDue(ctx context.Context) (visits []*visit) {
	select {
	case v := <-ps.due:
		visits = append(visits, v)
	case <-ctx.Done():
		return nil
	}
	for {
		select {
		case v := <-ps.due:
			visits = append(visits, v)
		default:
			return visits
		}
	}
}

// keep stores the result of a lookup, and forgets the clients that left over leftKept ago.
func (ps *processes) keep(visits []*visit, found []origin.Process) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.found = slices.DeleteFunc(ps.found, func(f finding) bool {
		leftAt := f.leftAt.Load()
		return leftAt != nil && time.Since(*leftAt) > leftKept
	})
	for i, v := range visits {
		if found[i] != (origin.Process{}) {
			v.origin.Process = found[i]
			ps.count++
			ps.found = append(ps.found, finding{v, ps.count, v.origin.Report()})
		}
	}
}

// reported says how much of the findings a node has received on one connection.
type reported struct {
	upTo  uint64
	since time.Time
}

// report returns the next lines for a node, and advances to. It begins again after reportAgainAfter, since a node forgets the oldest.
func (ps *processes) report(to *reported) string {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if time.Since(to.since) > reportAgainAfter {
		*to = reported{since: time.Now()}
	}
	var lines strings.Builder
	for _, f := range ps.found {
		if f.number > to.upTo && lines.Len() < reportBytesMax {
			lines.WriteString(f.line)
			to.upTo = f.number
		}
	}
	return lines.String()
}
