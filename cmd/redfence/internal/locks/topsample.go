package locks

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/cluster"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/server/model"
)

const (
	// topLocks is the number of locks of each kind, busy ones and contended ones, that a sample looks at again.
	topLocks = 50
	// searchShare is the part of the interval that a sample searches for contended locks. searchFirst bounds the first search.
	searchShare = 10
	searchFirst = time.Second
	// countedMin keeps one grant just after a new connection from being a high rate.
	countedMin = 50 * time.Millisecond
)

// busyLock is a lock in a sample.
type busyLock struct {
	name     string
	rate     float64 // grants a second
	lock     *lock   // nil if it was free
	waited   int64   // clients that wait
	held     int64   // ms
	refusals int64   // in the last minute
}

func (b *busyLock) update(l *lock) {
	b.lock, b.waited, b.held = l, 0, 0
	if l != nil {
		b.waited, b.held = l.Waiting, l.first().Held.Milliseconds()
	}
}

// Orders of the locks of a sample.
const (
	sortWaiting = "waiting"
	sortGrants  = "grants"
	sortHeld    = "held"
	sortName    = "name"
)

// order compares locks by a column, and by the others where that is equal.
func order(column string) func(a, b *busyLock) int {
	return func(a, b *busyLock) int {
		waited := cmp.Compare(b.waited+b.refusals, a.waited+a.refusals) // as LOCK.CONTENTION ranks them
		rate, held, name := cmp.Compare(b.rate, a.rate), cmp.Compare(b.held, a.held), strings.Compare(a.name, b.name)
		switch column {
		case sortGrants:
			return cmp.Or(rate, waited, held, name)
		case sortHeld:
			return cmp.Or(held, waited, rate, name)
		case sortName:
			return name
		}
		return cmp.Or(waited, rate, held, name)
	}
}

// sample is what redfence top shows.
type sample struct {
	status *cluster.Status
	rate   float64 // grants a second in the database
	locks  []*busyLock
	users  []model.UserUsage
	whole  bool  // all names were searched for contended locks
	failed error // why there are no locks, nil if there are
}

// sampler takes samples of a cluster. The load is bounded: see grantEventsMax, topLocks and searchShare.
type sampler struct {
	operator.Conn
	counter           *grantCounter
	column            string // that locks are sorted by
	scan              *lockScan
	found             map[string]*busyLock // by the searches so far
	whole             bool
	usersRefused      bool // see readUsers
	contentionRefused bool // see readContended
}

// take returns a sample of the time since the last one. If the locks can't be read, as without a leader, it has the error in their place.
func (s *sampler) take(ctx context.Context, interval time.Duration) (*sample, error) {
	t := s.Target
	st, err := cluster.Diagnose(ctx, &t)
	if err != nil {
		return nil, err
	}
	out := &sample{status: st}
	out.failed = s.read(ctx, out, interval)
	if out.failed == nil {
		out.users = s.readUsers(ctx)
	}
	return out, nil
}

// read sets the locks and the rates of a sample.
func (s *sampler) read(ctx context.Context, out *sample, interval time.Duration) error {
	if err := s.counter.refusal(); err != nil {
		return err
	}
	grants, within := s.counter.take()
	total := 0
	for _, n := range grants {
		total += n
	}
	perSecond := func(n int) float64 { return float64(n) / max(within, countedMin).Seconds() }
	out.rate = perSecond(total)
	if err := s.search(ctx, interval/searchShare); err != nil {
		return err
	}
	all, contention := busiest(grants), s.readContended(ctx)
	add := func(b *busyLock) {
		if !slices.ContainsFunc(all, func(other *busyLock) bool { return other.name == b.name }) {
			all = append(all, b)
		}
	}
	for _, b := range s.found {
		add(b)
	}
	for name := range contention {
		add(&busyLock{name: name})
	}
	if err := s.inspect(ctx, all); err != nil {
		return err
	}
	for _, b := range all {
		b.rate, b.refusals = perSecond(grants[b.name]), contention[b.name].Refusals
		if b.lock != nil {
			b.lock.contention = contention[b.name].Contention
			b.waited = b.lock.waiting()
		}
		if b.lock != nil || b.rate > 0 || b.refusals > 0 {
			out.locks = append(out.locks, b)
		}
	}
	slices.SortFunc(out.locks, order(s.column))
	out.whole = s.whole
	return nil
}

// busiest returns the locks with most grants.
func busiest(grants map[string]int) []*busyLock {
	var all []*busyLock
	for name, n := range grants {
		all = append(all, &busyLock{name: name, rate: float64(n)})
	}
	slices.SortFunc(all, order(sortGrants))
	return all[:min(len(all), topLocks)]
}

// search continues the search for contended locks, for a time or for one page. It keeps the first topLocks in the order of the samples.
func (s *sampler) search(ctx context.Context, limit time.Duration) error {
	if s.found == nil {
		s.found, limit = map[string]*busyLock{}, searchFirst
	}
	if s.scan == nil || s.scan.done() {
		s.scan = newLockScan(&s.Conn, "*")
	}
	for began := time.Now(); !s.scan.done(); {
		locks, err := s.scan.next(ctx)
		if err != nil {
			return err
		}
		for _, l := range locks {
			if l.State() == model.Value {
				continue
			}
			b := &busyLock{name: l.Key}
			b.update(l)
			s.found[b.name] = b
		}
		s.keepFirst()
		if time.Since(began) > limit {
			break
		}
	}
	s.whole = s.whole || s.scan.done()
	return nil
}

// keepFirst forgets the locks behind the first topLocks.
func (s *sampler) keepFirst() {
	all := slices.SortedFunc(maps.Values(s.found), order(s.column))
	for _, b := range all[min(len(all), topLocks):] {
		delete(s.found, b.name)
	}
}

// inspect reads the locks of a sample again.
func (s *sampler) inspect(ctx context.Context, locks []*busyLock) error {
	if len(locks) == 0 {
		return nil
	}
	commands := make([][]any, len(locks))
	for i, b := range locks {
		commands[i] = []any{"lock.info", b.name}
	}
	replies, err := s.DoAll(ctx, commands)
	if err != nil {
		return err
	}
	for i, b := range locks {
		b.update(parseLock(replies[i]))
		if b.lock == nil {
			delete(s.found, b.name)
		}
	}
	return nil
}
