package console

import (
	"cmp"
	"slices"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/model"
)

// waiterView is a client that waits outside the queue. Wake is a command, or "".
type waiterView struct {
	clientView
	How, Wake string
}

// withWaiters returns a copy of the console whose locks also have the waiters outside their queues.
func (c *Console) withWaiters(contended []model.Contention) *Console {
	with := *c
	with.waits = map[string]model.Contention{}
	for _, l := range contended {
		if len(l.Waiters) > 0 {
			with.waits[l.Name] = l
		}
	}
	return &with
}

// parseLock decodes a lock that is held, and counts all its waiters.
func (c *Console) parseLock(v reply.Value) *model.Lock {
	l := model.ParseLock(v)
	l.Waiting = max(l.Waiting, c.waits[l.Key].Waiting)
	return l
}

// viewWaiters returns the views in an order that stays the same in each update.
func viewWaiters(waiters []model.Waiter) (views []waiterView) {
	for _, w := range waiters {
		views = append(views, waiterView{viewClient(w.Client), w.How, shellLine(w.Wake)})
	}
	slices.SortFunc(views, func(a, b waiterView) int { return cmp.Compare(a.Client+a.Addr, b.Client+b.Addr) })
	return views
}
