package console

import (
	"cmp"
	"slices"
	"time"
)

// outcome is how a tenure ended. Class is its style.
type outcome struct{ Text, Class string }

var (
	stillHeld = outcome{"holding", "held"}
	deleted   = outcome{"deleted", "lost"}
	// endUnknown is the outcome of a grant whose end this node has not received.
	endUnknown = outcome{"end unknown", "unknown"}
	// endedBy has the outcomes by the name of the event that ends a tenure.
	endedBy = map[string]outcome{
		"release": {"released", "released"}, "expire": {"lease expired", "lost"},
		"break": {"broken", "lost"}, "flush": {"flushed", "lost"}, "grant": {"overwritten", "lost"},
	}
)

// tenure is the time for which one holder had a lock. Its times are those of Config.Clock.
type tenure struct {
	holder     clientView
	token      uint64 // 0 if only the break of the grant is known
	begin      time.Duration
	placed     bool // begin is known
	held       time.Duration
	measured   bool // held is known
	outcome    outcome
	by         string // the client that broke or flushed the lock
	deleter    *clientView
	afterwards int // index of the first event after the grant
}

// tenures finds the tenures of one lock in its events.
type tenures struct {
	viewHolder holderViewer
	events     []lockEvent // the oldest first
	clock      eventClock
	list       []*tenure
}

// findTenures returns the holders of a lock, the newest first. events are those of the lock, the newest first. current is the lock as
// it was read at the time asked, or nil if it was free or couldn't be read.
func findTenures(viewHolder holderViewer, events []lockEvent, current *lockView, asked time.Duration, clock eventClock) []*tenure {
	ts := tenures{viewHolder: viewHolder, events: slices.Clone(events), clock: clock}
	slices.Reverse(ts.events)
	for i := range ts.events {
		ts.addEvent(i)
	}
	if current != nil {
		for i := range current.Grants {
			ts.addCurrent(&current.Grants[i])
		}
	}
	for _, t := range ts.list {
		if t.outcome == (outcome{}) {
			ts.inferEnd(t, asked)
		}
	}
	slices.Reverse(ts.list)
	return ts.list
}

func (ts *tenures) find(token uint64) *tenure {
	if i := slices.IndexFunc(ts.list, func(t *tenure) bool { return t.token == token }); i >= 0 {
		return ts.list[i]
	}
	return nil
}

// addEvent begins or ends a tenure. The end of a grant that is older than the history adds one, too.
func (ts *tenures) addEvent(i int) {
	e := &ts.events[i]
	switch e.Name {
	case "grant":
		t := &tenure{holder: ts.viewHolder(e.Holder, e.Owner), token: e.Token, afterwards: i + 1}
		t.begin, t.placed = ts.clock.happened(e)
		ts.list = append(ts.list, t)
	case "release", "expire":
		t := ts.find(e.Token)
		if t == nil {
			t = &tenure{holder: ts.viewHolder(e.Holder, e.Owner), token: e.Token}
			ts.list = append(ts.list, t)
		}
		ts.end(t, e, e.Holder != nil)
	case "break":
		// A break has no token. It belongs to the last grant unless that has ended, or events are missing since.
		if e.Holder == nil {
			return
		}
		if n := len(ts.list); n == 0 || ts.list[n-1].outcome != (outcome{}) || ts.hasGap(ts.list[n-1], i) {
			ts.list = append(ts.list, &tenure{holder: ts.viewHolder(e.Holder, "")})
		}
		ts.end(ts.list[len(ts.list)-1], e, true)
	}
}

// hasGap reports whether events may be missing between the grant of t and the event with an index.
func (ts *tenures) hasGap(t *tenure, index int) bool {
	return slices.ContainsFunc(ts.events[t.afterwards-1:index], func(e lockEvent) bool { return e.Gap })
}

// end ends t with e. If exact is set, e.Held is the length of t.
func (ts *tenures) end(t *tenure, e *lockEvent, exact bool) {
	t.outcome, t.by = endedBy[e.Name], optional(e.Payload)
	t.deleter = viewDeleter(ts.viewHolder, e)
	if t.deleter != nil {
		t.outcome = deleted
	}
	at, known := ts.clock.happened(e)
	switch {
	case exact:
		t.held, t.measured = time.Duration(e.Held)*time.Microsecond, true
		if !t.placed && known {
			t.begin, t.placed = at-t.held, true
		}
	case t.placed && known:
		t.held, t.measured = max(0, at-t.begin), true
	}
}

// addCurrent marks the tenure of a current holder, or adds it if the history lacks its grant.
func (ts *tenures) addCurrent(g *grantView) {
	if g.token == 0 { // a reservation
		return
	}
	t := ts.find(g.token)
	if t == nil {
		t = &tenure{token: g.token}
		at := slices.IndexFunc(ts.list, func(t *tenure) bool { return t.token > g.token })
		if at < 0 {
			at = len(ts.list)
		}
		ts.list = slices.Insert(ts.list, at, t)
	}
	if t.outcome == (outcome{}) { // otherwise it ended after the lock was read
		t.holder, t.outcome, t.held, t.measured = g.clientView, stillHeld, g.held, true
		if !t.placed { // the event's time is preferred: it is of the same clock as those of the earlier holders
			t.begin, t.placed = ts.clock.now-g.held, true
		}
	}
}

// inferEnd sets the outcome of a tenure that has no event of its own for its end, and is not among the current holders.
func (ts *tenures) inferEnd(t *tenure, asked time.Duration) {
	t.outcome = endUnknown
	for i := t.afterwards; i < len(ts.events) && !ts.events[i-1].Gap; i++ {
		if e := &ts.events[i]; e.Name == "break" || e.Name == "flush" || e.Name == "grant" && e.Holder != nil && !e.Shared {
			ts.end(t, e, false)
			return
		}
	}
	if ts.events[t.afterwards-1].At > asked { // the grant arrived after the lock was read
		t.outcome = stillHeld
		if t.placed {
			t.held, t.measured = max(0, ts.clock.now-t.begin), true
		}
	}
}

// timelineView is the timeline of a lock.
type timelineView struct {
	Rows  []tenureView
	Since string // the time at the left edge
	Width int
	More  bool // there are older holders than those of Rows
}

// tenureView is one row of a timeline. It has no bar if Width is 0.
type tenureView struct {
	clientView
	Outcome         outcome
	Token, Held, By string
	Deleter         *clientView
	Granted         momentView
	X, Width        int
}

// viewTimeline returns the view of up to timelineMax tenures: the current holders, then the newest others. Its axis runs from the
// earliest grant among them to now.
func viewTimeline(list []*tenure, clock eventClock) timelineView {
	rank := map[outcome]int{stillHeld: -1}
	slices.SortStableFunc(list, func(a, b *tenure) int { return cmp.Compare(rank[a.outcome], rank[b.outcome]) })
	v := timelineView{Width: timelineWidth, More: len(list) > timelineMax}
	list = list[:min(len(list), timelineMax)]
	span := time.Second
	for _, t := range list {
		if t.placed {
			span = max(span, clock.now-t.begin)
		}
	}
	v.Since = duration(span) + " ago"
	scale := func(d time.Duration) int { return int(timelineWidth * d.Seconds() / span.Seconds()) }
	for _, t := range list {
		row := tenureView{
			clientView: t.holder, Outcome: t.outcome, Token: tokenText(t.token), By: t.by, Deleter: t.deleter, Granted: momentView{Ago: "unknown"},
		}
		if t.measured {
			row.Held = duration(t.held)
		}
		if t.placed {
			row.Granted, row.Width = clock.moment(t.begin), min(timelineWidth, max(timelineBarMin, scale(t.held)))
			row.X = min(scale(span-(clock.now-t.begin)), timelineWidth-row.Width)
		}
		v.Rows = append(v.Rows, row)
	}
	return v
}
