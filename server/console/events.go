package console

import (
	"cmp"
	"context"
	"strconv"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/pubsub"
)

type lockEvent = pubsub.LockEvent

// eventView is an event of a lock.
type eventView struct {
	Heard, What, Name, Link, Token, Who string
	DB                                  uint8
	Gap                                 bool // later events may be missing
}

// readEvents fills in the last events of locks whose names match.
func (c *Console) readEvents(_ context.Context, p *page) {
	pattern := asPattern(p.Match)
	p.Events = c.recentEvents(p, func(e *lockEvent) bool { return fsm.MatchWithin(pattern, e.Key, eventMatchSteps) || e.Name == "flush" })
}

// recentEvents returns the last events that match, the newest first. The node has read those up to
// the log index p.start again when it started, and doesn't know when they happened.
func (c *Console) recentEvents(p *page, match func(*lockEvent) bool) (views []eventView) {
	if c.visitor.Provisional != nil {
		return nil
	}
	now := c.cfg.Clock()
	for _, e := range c.cfg.Events.LockEvents(eventsMax, func(e *lockEvent) bool { return match(e) && (e.Name == "flush" || c.mayRead(e.Key)) }) {
		v := eventView{Heard: "before the start", What: e.Name, DB: e.DB, Gap: e.Gap}
		if e.Place.Index > p.start {
			v.Heard = duration(max(0, now-e.At)) + " ago"
		}
		if e.Name != "flush" {
			v.Name, v.Link = visible(e.Key, textMax), lockLink(e.DB, e.Key)
		}
		if e.Token != 0 {
			v.Token = strconv.FormatUint(e.Token, 10)
		}
		if by := cmp.Or(e.Payload, e.Owner); by != "" {
			v.Who = visible(by, textMax)
		}
		views = append(views, v)
	}
	return views
}
