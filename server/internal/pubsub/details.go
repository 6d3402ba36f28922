package pubsub

import (
	"cmp"
	"net/url"
	"strconv"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/origin"
)

// The leader's copy of an event lacks the clients and the time, so LOCK.WATCH ... DETAILS sends the node's own copy. These copies arrive in
// the order of the log: through PublishLock, or through CompleteLocks if the leader's copy came first.

// hasDetails reports whether an event is this node's own copy.
func hasDetails(e *fsm.Event) bool { return e.Wall != 0 || e.Holder != nil || e.By != nil }

// detailsText returns the time and the clients of an event as a URL query, which has no spaces and keeps every byte.
func detailsText(e *fsm.Event) string {
	query := url.Values{}
	if e.Wall != 0 {
		query.Set("time-ms", strconv.FormatInt(e.Wall/1000, 10))
	}
	add := func(role string, c *fsm.Client) {
		if c != nil {
			query.Set(role+".client-name", c.Name)
			query.Set(role+".client-addr", c.Addr)
			query.Set(role+".client-library", c.Library)
			query.Set(role+".node", c.Node)
			query.Set(role+".user", cmp.Or(c.User, acl.Default))
			for name, value := range origin.Decode(c.Origin).Fields {
				query.Set(role+"."+name, value)
			}
		}
	}
	add("holder", e.Holder)
	add("by", e.By)
	return query.Encode()
}

// addDetailed makes a subscriber of a pattern get the events after a place with their details. The lock is held.
func (b *Broker) addDetailed(t *topic, s *Subscriber, after fsm.Place) {
	if t.detailed == nil {
		t.detailed = map[*Subscriber]fsm.Place{}
		b.detailedPatterns.add(t)
	}
	t.detailed[s] = after
}

// removeDetailed undoes addDetailed, if that was called. The lock is held.
func (b *Broker) removeDetailed(t *topic, s *Subscriber) {
	delete(t.detailed, s)
	if t.detailed != nil && len(t.detailed) == 0 {
		t.detailed = nil
		b.detailedPatterns.remove(t)
	}
}

// wants reports whether a subscriber takes a message in this form. The broker's lock is held.
func (t *topic) wants(s *Subscriber, to audience) bool {
	after, detailed := t.detailed[s]
	return to.event == nil || detailed == to.detailed && (!detailed || after.Before(to.event.Place))
}
