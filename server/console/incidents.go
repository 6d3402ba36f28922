package console

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/model"
)

// incidentList is the history of a lock or a database, the newest first.
type incidentList struct {
	Rows           []incidentView
	Pending        bool // the nodes have not answered yet
	Nodes, Members int64
	Problem        string // why the incidents are unavailable
}

// incidentView is an incident, or a gap if Missing is set.
type incidentView struct {
	When                       momentView // of a gap: its end
	What, Name, Link, Token    string
	Holder, By, Next           *clientView
	Held, Lease, Late, Overlap string
	Command, Stall, NextAfter  string
	Missing, Since             string // the events of a gap, and its start unless it includes all earlier time

	time time.Time
}

// contentionView is a lock with refused acquires or a queue.
type contentionView struct {
	Name, Link, Last, Waited string
	Refusals, Waiting        int64
	Clients                  []clientView
	MoreClients              bool
}

// readOverview fills in the locks of a database. The first page without a search or a sort also has its contention and incidents.
func (c *Console) readOverview(ctx context.Context, p *page) {
	if p.Match == "" && p.From == "" && p.Sort == "" {
		c.readIncidents(ctx, p, model.Selection{Count: overviewMax})
	}
	c.readLocks(ctx, p)
}

// readLockWithIncidents fills in the page of a lock.
func (c *Console) readLockWithIncidents(ctx context.Context, p *page) {
	p.Incidents.Problem = c.unavailable("this key", c.mayReadKey(p.Lock))
	if p.Incidents.Problem == "" {
		// The query goes to all nodes, and none records a name as long as linkMax.
		c.readIncidents(ctx, p, model.Selection{Name: p.Lock[:min(len(p.Lock), linkMax)], Exact: true, Count: incidentsMax})
	}
	c.readLock(ctx, p)
}

// readIncidents fills in the contention and the history of the selected locks, each if the visitor may run its command.
// It may wait, so pages read their leases afterwards.
func (c *Console) readIncidents(ctx context.Context, p *page, sel model.Selection) {
	p.Incidents.Problem = c.unavailable("LOCK.HISTORY", c.may("lock.history"))
	if c.visitor.Provisional != nil {
		return
	}
	sel.User, sel.DB = c.source().User, p.DB
	if c.cfg.Contention != nil && c.may("lock.contention") {
		p.Contended, _ = within(ctx, c.nodeQueries, func() []contentionView { return viewContention(c.cfg.Contention(sel), sel.DB) })
	}
	if c.cfg.History != nil && p.Incidents.Problem == "" {
		p.Incidents = c.viewHistory(c.incidents.get(ctx, sel), sel.Exact)
	}
}

func viewContention(locks []model.Contention, db uint8) (views []contentionView) {
	for _, l := range locks {
		v := contentionView{
			Name: lockName(l.Name, textMax), Link: lockLink(db, l.Name), Refusals: l.Refusals, Last: duration(l.LastRefusal),
			Waiting: l.Waiting, Waited: duration(l.Waited), MoreClients: l.MoreClients,
		}
		for _, client := range l.Clients {
			v.Clients = append(v.Clients, viewClient(client))
		}
		// The order of the last refusals would change with each update.
		slices.SortFunc(v.Clients, func(a, b clientView) int { return strings.Compare(a.Client+a.Addr, b.Client+b.Addr) })
		views = append(views, v)
	}
	return views
}

// viewHistory returns the incidents and gaps of one lock. For the overview it returns the latest incidents other than expiries.
func (c *Console) viewHistory(h *model.History, oneLock bool) incidentList {
	if h == nil {
		return incidentList{Pending: true}
	}
	list, clock := incidentList{Nodes: h.Nodes, Members: h.Members}, eventClock{wall: time.Now()}
	for _, x := range slices.Backward(h.Incidents) {
		// The user may have lost a key since the history was cached.
		if (x.Event == model.Flush || c.mayReadKey(x.Name)) && (oneLock || x.Event != model.Expire && len(list.Rows) < overviewMax) {
			list.Rows = append(list.Rows, viewIncident(&x, clock))
		}
	}
	if !oneLock {
		return list
	}
	for _, g := range h.Gaps {
		gap := incidentView{When: clock.wallMoment(g.To), Missing: strings.Join(g.Events, ", "), time: g.To}
		if !g.From.IsZero() {
			gap.Since = clock.wallMoment(g.From).UTC
		}
		at := slices.IndexFunc(list.Rows, func(v incidentView) bool { return v.time.Before(g.To) })
		if at < 0 {
			at = len(list.Rows)
		}
		list.Rows = slices.Insert(list.Rows, at, gap)
	}
	return list
}

func viewIncident(x *model.Incident, clock eventClock) incidentView {
	client := func(c *model.Client) *clientView {
		if c == nil {
			return nil
		}
		return new(viewClient(*c))
	}
	v := incidentView{
		When: clock.wallMoment(x.Time), time: x.Time, What: x.Event, Token: tokenText(x.Token), Command: optional(strings.ToUpper(x.Command)),
		Holder: client(x.Holder), By: client(x.By), Next: client(x.Next),
		Held: fineDuration(x.Held), Late: fineDuration(x.Late), Overlap: fineDuration(x.Overlap), NextAfter: fineDuration(x.NextAfter),
	}
	if x.Event != model.Flush {
		v.Name, v.Link = lockName(x.Name, textMax), lockLink(x.DB, x.Name)
	}
	if x.Stall > 0 {
		v.Stall = fineDuration(x.Stall)
	}
	if x.Lease > 0 {
		v.Lease = fineDuration(x.Lease)
	}
	return v
}
