package console

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/model"
)

// waitView is a step of a deadlock: a client holds one lock and waits for another.
type waitView struct {
	clientView
	Holds, Wants lockReference
	Match        string // why the holder and the waiter are taken for one client
	InCycle      bool
}

type lockReference struct{ Name, Link string }

// readDeadlock fills in a possible deadlock that blocks the page's lock. Like `redfence explain`, it adds nothing after an error.
func (c *Console) readDeadlock(ctx context.Context, p *page) {
	names := model.LongestQueues(c.contention(ctx, p.DB, model.Selection{Count: contendedMax}))
	if len(names) == 0 {
		return
	}
	began, q := time.Now(), p.query
	p.Deadlock, _ = within(ctx, c.clusterQueries, func() []waitView { return c.findDeadlock(ctx, q, names) })
	p.List.took = time.Since(began)
}

// findDeadlock reads the query's lock and those with queues, and returns the waits that block the first.
func (c *Console) findDeadlock(ctx context.Context, q *query, queued []string) (views []waitView) {
	var cmds []fsm.Command
	for _, name := range append([]string{q.Lock}, queued...) {
		cmds = append(cmds, fsm.Command{DB: q.DB, Args: []string{"lock.info", name}})
	}
	var locks []*model.Lock
	for len(locks) < len(cmds) {
		batch := cmds[len(locks):min(len(cmds), len(locks)+batchMax)]
		if err := c.doSome(ctx, batch, func(v *reply.Value) { locks = append(locks, model.ParseLock(*v)) }); err != nil {
			return nil
		}
	}
	if locks[0].State() != model.Held {
		return nil
	}
	d := model.FindDeadlock(locks[0], locks[1:])
	if d == nil {
		return nil
	}
	refer := func(l *model.Lock) lockReference {
		return lockReference{lockName(l.Key, textMax), lockLink(q.DB, l.Key)}
	}
	for i, w := range slices.Concat(d.Path, d.Cycle) {
		views = append(views, waitView{viewClient(*w.Holder), refer(w.Holds), refer(w.Wants), strings.ReplaceAll(w.Match, "-", " "), i >= len(d.Path)})
	}
	return views
}
