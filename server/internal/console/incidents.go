package console

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/model"
)

// placeFormat is that of a model.Place in a URL.
const placeFormat = "%d-%d-%d"

// incidentList is a part of the history, the newest first.
type incidentList struct {
	Rows           []incidentView
	Pending        bool // the nodes have not answered yet
	Nodes, Members int64
	Problem        string // why the incidents are unavailable
	Next           string // link to the next page; "" if there is none
}

// incidentView is an incident, or a gap if Missing is set.
type incidentView struct {
	When                       momentView // of a gap: its end
	What, Name, Link, Token    string
	Holder, By, Next           *clientView
	Held, Lease, Late, Overlap string
	Command, Stall, NextAfter  string
	Missing, Since             string // the events of a gap, and its start unless it includes all earlier time
	DB                         uint8

	time  time.Time
	place model.Place
}

// contentionView is a lock with refused acquires or a queue.
type contentionView struct {
	Name, Link, Last, Waited string
	Refusals, Waiting        int64
	Clients                  []clientView
	MoreClients              bool
}

// readOverview fills in the locks of a database. The first page also has its contention and incidents, or the incidents that a search
// finds in any database.
func (c *Console) readOverview(ctx context.Context, p *page) {
	switch {
	case p.From != "" || p.Skip > 0:
	case p.Match != "":
		c.readIncidents(ctx, p, model.Selection{Search: p.Match, OtherDBs: c.selectable(), Count: overviewMax})
	case p.Sort == "":
		p.Contended = viewContention(c.contention(ctx, p.DB, model.Selection{Count: overviewMax}), p.DB)
		c.readIncidents(ctx, p, model.Selection{Count: overviewMax})
	}
	c.readLocks(ctx, p)
}

// readIncidentPage fills in a page of the incidents of all databases. One more record shows whether there is a next page.
func (c *Console) readIncidentPage(ctx context.Context, p *page) {
	c.readIncidents(ctx, p, model.Selection{Search: p.Match, OtherDBs: c.selectable(), Before: p.Before, Count: incidentPageMax + 1})
}

// selectable returns a bit for each database that the visitor may use.
func (c *Console) selectable() (bits uint64) {
	for db := range uint8(fsm.Databases) {
		if c.maySelect(db) {
			bits |= 1 << db
		}
	}
	return bits
}

// readLockWithIncidents fills in the page of a lock.
func (c *Console) readLockWithIncidents(ctx context.Context, p *page) {
	p.Incidents.Problem = c.unavailable("this key", c.mayReadKey(p.Lock))
	if p.Incidents.Problem == "" {
		c.readIncidents(ctx, p, p.selection())
	}
	c.readLock(ctx, p)
	if p.Held != nil {
		c.readDeadlock(ctx, p)
	}
}

// selection selects the query's lock. It goes to all nodes, and none records a name as long as linkMax.
func (q *query) selection() model.Selection {
	return model.Selection{Name: q.Lock[:min(len(q.Lock), linkMax)], Exact: true, Count: incidentsMax}
}

// contention returns the result of LOCK.CONTENTION, or nothing if the visitor may not run it or the node doesn't answer.
func (c *Console) contention(ctx context.Context, db uint8, sel model.Selection) []model.Contention {
	if c.visitor.Provisional != nil || !c.may("lock.contention") {
		return nil
	}
	sel.User, sel.DB = c.source().User, db
	locks, _ := within(ctx, c.nodeQueries, func() []model.Contention { return c.cfg.Contention(sel) })
	return locks
}

// readIncidents fills in the history of the selected locks. It may wait, so pages read their leases afterwards.
func (c *Console) readIncidents(ctx context.Context, p *page, sel model.Selection) {
	sel.User, sel.DB = c.source().User, p.DB
	p.Incidents.Problem = c.unavailable("LOCK.HISTORY", c.may("lock.history"))
	if p.Incidents.Problem == "" {
		p.Incidents = c.viewHistory(c.incidents.get(ctx, sel), p.query)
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
		v.Clients = slices.Compact(v.Clients) // a process may have many connections
		views = append(views, v)
	}
	return views
}

// ListsIncidents reports whether the page is that of all incidents.
func (q *query) ListsIncidents() bool { return q.Before != model.Place{} }

// IncidentEvents returns the events to choose from.
func (*query) IncidentEvents() []string {
	return []string{model.Overrun, model.Expire, model.Delete, model.Break}
}

// showsEvent reports whether a page lists the incidents with an event. The overview leaves out expiries, which would crowd out the rest.
func (q *query) showsEvent(event string) bool {
	if q.Event != "" {
		return event == q.Event || event == model.Flush && q.Event == model.Break // one limit applies to both
	}
	return event != model.Expire || q.OneLock || q.Match != "" || q.ListsIncidents()
}

// viewHistory returns the incidents that a page shows. The page of a lock and that of all incidents also have the gaps among them.
func (c *Console) viewHistory(h *model.History, q *query) incidentList {
	if h == nil {
		return incidentList{Pending: true}
	}
	list, clock := incidentList{Nodes: h.Nodes, Members: h.Members}, eventClock{wall: time.Now()}
	for _, x := range slices.Backward(h.Incidents) {
		// The user may have lost a key since the history was cached.
		if (x.Event == model.Flush || c.mayReadKey(x.Name)) && q.showsEvent(x.Event) {
			list.Rows = append(list.Rows, viewIncident(&x, clock))
		}
	}
	var oldest time.Time // earlier gaps belong to the next page
	switch {
	case q.ListsIncidents():
		slices.SortFunc(list.Rows, func(a, b incidentView) int { return b.place.Compare(a.place) })
		if len(list.Rows) > incidentPageMax {
			last := list.Rows[incidentPageMax-1]
			from := fmt.Sprintf(placeFormat, last.place[0], last.place[1], last.place[2])
			list.Rows, oldest = list.Rows[:incidentPageMax], last.time
			list.Next = "./incidents?" + url.Values{"match": {string(q.Match)}, "event": {q.Event}, "from": {from}}.Encode()
		}
	case !q.OneLock:
		list.Rows = list.Rows[:min(len(list.Rows), overviewMax)]
		return list
	}
	for _, g := range h.Gaps {
		isOnEarlierPage := q.Before[1] != 0 && g.To.UnixMicro() > int64(q.Before[1])
		if isOnEarlierPage || !g.To.After(oldest) || !slices.ContainsFunc(g.Events, q.showsEvent) {
			continue
		}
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
		When: clock.wallMoment(x.Time), time: x.Time, place: x.Place(), DB: x.DB, What: x.Event, Token: tokenText(x.Token), Command: optional(strings.ToUpper(x.Command)),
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
