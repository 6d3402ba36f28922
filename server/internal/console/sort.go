package console

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/model"
)

// order is an order of the list of locks.
type order struct {
	Key, Name string
	rank      func(l *model.Lock) int64 // the least comes first; equal ones are in the order of their names
}

// orders has the orders by the value of "sort".
var orders = map[string]order{
	"name": {"name", "by name", func(*model.Lock) int64 { return 0 }},
	"held": {"held", "held longest", func(l *model.Lock) int64 { return -int64(listed(l).Held) }},
	"left": {"left", "least time left", func(l *model.Lock) int64 {
		if left := listed(l).Left; left >= 0 {
			return int64(left)
		}
		return math.MaxInt64
	}},
	"waiting": {"waiting", "most waiters", func(l *model.Lock) int64 { return -l.Waiting }},
}

// listed returns the grant whose times the list shows: that of the first holder, or the lock's own if it has none.
func listed(l *model.Lock) *model.Grant {
	if len(l.Holders) > 0 {
		return &l.Holders[0]
	}
	return &l.Grant
}

// Orders returns the orders to choose from.
func (*query) Orders() []order {
	return []order{{Name: "unsorted"}, orders["name"], orders["held"], orders["left"], orders["waiting"]}
}

// rankedLock is a lock with its place in an order.
type rankedLock struct {
	rank int64
	name string
	lockView
}

func (r *rankedLock) compare(other *rankedLock) int {
	return cmp.Or(cmp.Compare(r.rank, other.rank), strings.Compare(r.name, other.name))
}

// ranking looks at all names and keeps the first locks of an order.
type ranking struct {
	console *Console
	order   order
	db      uint8
	most    int // how many locks are kept
	locks   []rankedLock
	last    *rankedLock // the last one that is kept, as of the last cut; nil as long as all are kept
}

// add takes a lock of LOCK.LIST.
func (r *ranking) add(m *model.Lock) {
	l := rankedLock{rank: r.order.rank(m), name: m.Key}
	if r.last != nil && l.compare(r.last) > 0 {
		return
	}
	l.name, l.lockView = strings.Clone(l.name), r.console.viewLock(m, r.db, 1)
	r.locks = append(r.locks, l)
	if len(r.locks) >= 4*r.most {
		r.cut()
	}
}

// cut sorts the locks and drops those that aren't among the first, but for one: it tells that there are more.
func (r *ranking) cut() {
	slices.SortFunc(r.locks, func(a, b rankedLock) int { return a.compare(&b) })
	if len(r.locks) > r.most {
		r.locks = slices.Clip(r.locks[:r.most+1])
		r.last = &r.locks[r.most]
	}
}

var errScanTimeout = errors.New("the scan of the names timed out")

// scan passes the locks that match a pattern to more, until that returns false. It returns about how many names it has looked at, and
// errScanTimeout after sortTime.
func (c *Console) scan(ctx context.Context, db uint8, pattern string, more func(*model.Lock) bool) (searched int, err error) {
	for cursor, count, began := "", namesMax, time.Now(); cursor != "0"; {
		if time.Since(began) >= sortTime {
			return searched, errScanTimeout
		}
		err := c.do(ctx, db, func(v *reply.Value) {
			cursor = strings.Clone(v.Elems[0].Str)
			if slices.ContainsFunc(v.Elems[1].Elems, func(l reply.Value) bool { return !more(c.parseLock(l)) }) {
				cursor = "0"
			}
		}, "lock.list", "match", pattern, "count", strconv.Itoa(count), "cursor", cursor)
		var refused refusal
		switch {
		case errors.As(err, &refused) && count > 1: // too much for one reply, as a few large values have
			count = max(1, count/8)
		case err != nil:
			return searched, err
		default:
			searched, count = searched+count, min(namesMax, 2*count)
		}
	}
	return searched, nil
}

// sortLocks returns the locks of a page in an order.
func (c *Console) sortLocks(ctx context.Context, q *query) (out lockList) {
	r, began := ranking{console: c, order: orders[q.Sort], db: q.DB, most: q.Skip + LocksMax}, time.Now()
	searched, err := c.scan(ctx, q.DB, q.Match.Pattern(), func(l *model.Lock) bool {
		if q.Match.Matches(l.Key) {
			r.add(l)
		}
		return true
	})
	out.took = time.Since(began)
	r.cut()
	if errors.Is(err, errScanTimeout) {
		out.Partly = grouped(searched)
	} else if err != nil {
		out.Problem = err.Error()
	}
	for _, l := range r.locks[min(q.Skip, len(r.locks)):min(r.most, len(r.locks))] {
		out.Locks = append(out.Locks, l.lockView)
	}
	if next := q.Skip + LocksMax; len(r.locks) > r.most && next <= skipMax {
		out.Next = link(q.DB, "match", string(q.Match), "sort", q.Sort, "skip", strconv.Itoa(next))
	}
	return out
}
