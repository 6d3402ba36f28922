package console

import (
	"context"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/pubsub"
	"github.com/redfence/redfence/server/model"
)

type lockEvent = pubsub.LockEvent

// eventView is an event of a lock.
type eventView struct {
	When                    momentView
	What, Name, Link, Token string
	Holder                  *clientView // of a grant or its end, else nil
	By                      string      // the client that sent a break, an ask or a flush
	Deleter                 *clientView // of a release by another client than the holder, else nil
	DB                      uint8
	Gap                     bool // later events may be missing
}

// momentView is a point in time. UTC is "" if the time is unknown, and Ago is "" for no point at all.
type momentView struct{ Ago, UTC string }

// coverage says which events a search has seen: those since From, except perhaps some after Gap, the last interruption.
type coverage struct{ From, Gap momentView }

// eventClock converts the times of events, which are the wall times in their entries.
type eventClock struct {
	now  time.Duration // of Config.Clock
	wall time.Time     // at the same moment
}

// happened returns the time of an event on Config.Clock. That of an event from the leader is unknown until this node applies its entry.
func (c eventClock) happened(e *lockEvent) (at time.Duration, known bool) {
	if e.Wall == 0 {
		return 0, false
	}
	return c.now - c.wall.Sub(time.UnixMicro(e.Wall)), true
}

// timeOf returns the view of an event's time.
func (c eventClock) timeOf(e *lockEvent) momentView {
	if at, known := c.happened(e); known {
		return c.moment(at)
	}
	return momentView{Ago: "unknown"}
}

// moment returns the view of a time of Config.Clock. It has a date unless that is today's.
func (c eventClock) moment(at time.Duration) momentView {
	age := max(0, c.now-at)
	then, layout := c.wall.Add(-age).UTC(), time.TimeOnly
	if then.Format(time.DateOnly) != c.wall.UTC().Format(time.DateOnly) {
		layout = time.DateTime
	}
	return momentView{duration(age) + " ago", then.Format(layout) + " UTC"}
}

// wallMoment returns the view of a wall time.
func (c eventClock) wallMoment(t time.Time) momentView { return c.moment(c.now - c.wall.Sub(t)) }

// readEvents fills in the last events of locks whose names match.
func (c *Console) readEvents(_ context.Context, p *page) {
	events, covered := c.recentEvents(p, eventsMax, func(e *lockEvent) bool { return p.Match.Matches(e.Key) || e.Name == "flush" })
	p.Events, p.Covered, p.NoEvents = c.viewEvents(events, p.clock), covered, c.unavailable("LOCK.WATCH", c.mayWatch(0))
}

// recentEvents returns up to limit events that match and that the visitor may read, the newest first, and sets p.clock. The Gap of an
// event is set if events may be missing anywhere between it and the next one that is returned.
func (c *Console) recentEvents(p *page, limit int, match func(*lockEvent) bool) (events []lockEvent, covered coverage) {
	p.clock = eventClock{now: c.cfg.Clock(), wall: time.Now()}
	if c.visitor.Provisional != nil {
		return nil, covered
	}
	watched := map[uint8]bool{}
	for db := range uint8(fsm.Databases) {
		watched[db] = c.mayWatch(db)
	}
	var oldest, lastGap lockEvent
	gaps := make([]bool, 1, limit+1) // for each event that is returned, and for the next
	events = c.cfg.Events.LockEvents(limit, func(e *lockEvent) bool {
		oldest.Place, oldest.Wall = e.Place, e.Wall
		if e.Gap {
			gaps[len(gaps)-1] = true
			if !lastGap.Gap {
				lastGap = *e
			}
		}
		matches := match(e) && watched[e.DB] && (e.Name == "flush" || c.mayWatchKey(e.Key))
		if matches {
			gaps = append(gaps, false)
		}
		return matches
	})
	for i := range events {
		events[i].Gap = gaps[i]
		if u := c.visitor.User; events[i].Name == "flush" && u != nil && !u.ReadsAllKeys(fsm.Match) {
			events[i].Payload, events[i].By = "", nil
		}
	}
	if oldest.Place != (fsm.Place{}) {
		covered.From = p.clock.timeOf(&oldest)
	}
	if lastGap.Gap {
		covered.Gap = p.clock.timeOf(&lastGap)
	}
	return events, covered
}

func (c *Console) viewEvents(events []lockEvent, clock eventClock) (views []eventView) {
	for i := range events {
		e := &events[i]
		v := eventView{When: clock.timeOf(e), What: e.Name, Token: tokenText(e.Token), By: optional(e.Payload), DB: e.DB, Gap: e.Gap}
		if e.Name != "flush" {
			v.Name, v.Link = lockName(e.Key, textMax), lockLink(e.DB, e.Key)
		}
		if e.Name == "grant" || e.Name == "release" || e.Name == "expire" {
			v.Holder = new(c.viewHolder(e.Holder, e.Owner))
		}
		v.Deleter = viewDeleter(c.viewHolder, e)
		if v.Deleter != nil {
			v.What = model.Delete
		}
		views = append(views, v)
	}
	return views
}

// viewDeleter returns the client that deleted another client's lock, or nil for any other event.
func viewDeleter(viewHolder holderViewer, e *lockEvent) *clientView {
	if e.Name != "release" || e.By == nil {
		return nil
	}
	return new(viewHolder(e.By, ""))
}

// holderViewer is Console.viewHolder.
type holderViewer func(holder *fsm.Client, owner string) clientView

// viewHolder returns the view of an event's holder. holder is nil on a follower that has not yet applied the event's entry.
func (c *Console) viewHolder(holder *fsm.Client, owner string) clientView {
	client := model.Client{Owner: owner}
	if holder != nil {
		client = model.Client{Owner: owner, Name: holder.Name, User: holder.User, Addr: holder.Addr, Library: holder.Library, Node: holder.Node}
		client.Origin = c.cfg.Origin(holder.Origin)
	}
	return viewClient(client)
}
