package pubsub

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
)

// Errors of LOCK.WATCH ... AFTER.
var (
	errWatchMissed = reply.Err("ERR can't resume: this node does not know all events after that place; watch anew without AFTER, and read LOCK.LIST behind it")
	errWatchAhead  = reply.Err("TRYAGAIN this node has not come to that place yet")
)

// audience says which subscribers may get a message: all, or if it is limited those that may read a lock.
type audience struct {
	lock     string
	limited  bool
	event    *fsm.Event // nil for a published message
	detailed bool       // the message has the details of event
	kept     bool       // it is the newest message of the backlog
}

// audienceOf returns the audience of a message that a client has published.
func audienceOf(channel string) audience {
	lock, ok := fsm.LockOfChannel(channel)
	return audience{lock: lock, limited: ok}
}

// eventAudience returns the audience of an event. A flush names no lock, and concerns every subscriber.
func eventAudience(e *fsm.Event, detailed bool) audience {
	return audience{lock: e.Key, limited: e.Name != "flush", event: e, detailed: detailed}
}

// lockChannel returns the channel of a lock's events. A pattern that doesn't begin with its prefix gets none of them: a client that
// subscribes to all channels didn't ask for all locks.
func lockChannel(db uint8, name string) string {
	return fsm.LockChannelPrefix + strconv.Itoa(int(db)) + "__:" + name
}

// lockMessage returns the message of an event: its place in the log, its name, the fencing token
// or 0, the details if they are wanted, and the owner or whoever caused it.
func lockMessage(e *fsm.Event, detailed bool) string {
	by := cmp.Or(e.Payload, e.Owner)
	if detailed {
		by = detailsText(e) + " " + by
	}
	return placeText(e.Place) + " " + e.Name + " " + strconv.FormatUint(e.Token, 10) + " " + by
}

// visible returns an event, which may be nil, or a copy without the sender if it is a flush and the subscriber is restricted.
func (s *Subscriber) visible(e *fsm.Event) *fsm.Event {
	if e == nil || e.Name != "flush" || s.user == nil || s.user().ReadsAllKeys(fsm.Match) {
		return e
	}
	return &fsm.Event{Name: e.Name, Place: e.Place, Wall: e.Wall}
}

// placeText returns a place in the log as clients see it.
func placeText(p fsm.Place) string {
	return strconv.FormatUint(p.Index, 10) + "-" + strconv.FormatUint(p.Number, 10)
}

// ParsePlace returns the place that a client passes to LOCK.WATCH ... AFTER: the first word of
// the last message that it has seen.
func ParsePlace(text string) (fsm.Place, bool) {
	index, number, ok := strings.Cut(text, "-")
	i, err1 := strconv.ParseUint(index, 10, 64)
	n, err2 := strconv.ParseUint(number, 10, 64)
	return fsm.Place{Index: i, Number: n}, ok && err1 == nil && err2 == nil
}

// isFlushOf reports whether an event is a flush of all names, which concerns every channel and pattern of its database.
func isFlushOf(name string, e *fsm.Event, channel string) bool {
	return e.Name == "flush" && strings.HasPrefix(name, channel)
}

// PublishLock pushes an event of a lock to its subscribers, and keeps it for those that resume.
// now is the server's clock.
func (b *Broker) PublishLock(e *fsm.Event, now time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.locks.add(e, now)
	b.notifyNextLock()
	b.pushToPatterns(b.lockPatterns, e, false)
	if hasDetails(e) {
		b.pushToPatterns(b.detailedPatterns, e, true)
	}
	if b.lockChannels.empty() {
		return
	}
	channel, to := lockChannel(e.DB, e.Key), eventAudience(e, false)
	if e.Name == "flush" {
		for _, t := range b.lockChannels.under(e.Space, channel) {
			b.push(to, t, "message", t.name, lockMessage(e, false))
		}
	} else if t := b.topics[Channel][topicName{e.Space, channel}]; t != nil {
		b.push(to, t, "message", channel, lockMessage(e, false))
	}
}

// CompleteLocks adds the clients and times in events to the kept events at the same places, which came from the leader without them. It
// pushes the events to the subscribers that want details.
func (b *Broker) CompleteLocks(events []fsm.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range events {
		if e := &events[i]; e.Kind == fsm.LockChanged {
			if b.locks.complete(e) {
				b.notifyNextLock()
			}
			b.pushToPatterns(b.detailedPatterns, e, true)
		}
	}
}

// notifyNextLock closes the channel of NextLockEvent. The lock is held.
func (b *Broker) notifyNextLock() {
	if b.nextLock != nil {
		close(b.nextLock)
		b.nextLock = nil
	}
}

// pushToPatterns pushes an event to the patterns that match, and a flush to all those of its database. The lock is held.
func (b *Broker) pushToPatterns(patterns index, e *fsm.Event, detailed bool) {
	if patterns.empty() {
		return
	}
	channel, text := lockChannel(e.DB, e.Key), ""
	push := func(t *topic) {
		if text == "" {
			text = lockMessage(e, detailed)
		}
		b.push(eventAudience(e, detailed), t, "pmessage", t.name, channel, text)
	}
	patterns.candidates(e.Space, channel, func(t *topic) {
		if !isFlushOf(t.name, e, channel) && b.matches(t, channel) {
			push(t)
		}
	})
	if e.Name == "flush" {
		for _, t := range patterns.under(e.Space, channel) {
			if isFlushOf(t.name, e, channel) {
				push(t)
			}
		}
	}
}

// NextLockEvent returns a channel that is closed at the next event of a lock, or when a kept one is completed.
func (b *Broker) NextLockEvent() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.nextLock == nil {
		b.nextLock = make(chan struct{})
	}
	return b.nextLock
}

// LockEvents returns up to limit kept events that match, the newest first.
func (b *Broker) LockEvents(limit int, match func(*LockEvent) bool) (events []LockEvent) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := b.locks.count - 1; i >= 0 && len(events) < limit; i-- {
		if e := b.locks.at(i); match(e) {
			events = append(events, *e)
		}
	}
	return events
}

// ForgetLocks keeps subscribers from resuming at the kept events of locks: others may be missing behind them.
func (b *Broker) ForgetLocks() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.locks.cut()
}

// WatchLocksWith is WatchLocks with the option DETAILS, if detailed is set.
func (s *Subscriber) WatchLocksWith(db uint8, name string, seen *fsm.Place, detailed, inPlace bool) ([]reply.Value, bool) {
	pattern := lockChannel(db, name)
	s.conn.StartPushes()
	return s.change(nil, inPlace, func([]string) []reply.Value {
		first, refusal := s.locksSince(db, pattern, seen, detailed)
		if refusal.IsError() {
			return []reply.Value{refusal}
		}
		if !s.mayWatch(pattern) { // the rights have changed since the command was checked
			return []reply.Value{fsm.NoPermission(nil, acl.DeniedKey)}
		}
		s.add(Pattern, pattern)
		switch t := s.broker.topics[Pattern][topicName{s.space, pattern}]; {
		case s.IsCutOff(): // it was not added
		case !detailed:
			s.broker.removeDetailed(t, s)
		case seen == nil:
			s.broker.addDetailed(t, s, s.broker.locks.last())
		default:
			s.broker.addDetailed(t, s, *seen)
		}
		return append([]reply.Value{s.confirmation(Pattern, "subscribe", reply.String(pattern))}, first...)
	})
}

// mayWatch reports whether the subscriber may read all locks that a pattern of channels matches.
func (s *Subscriber) mayWatch(pattern string) bool {
	if s.user == nil {
		return true
	}
	u := s.user()
	return u != nil && fsm.MayListen(u, acl.Channel{Name: pattern, Pattern: true})
}

// locksSince returns the first messages for WatchLocks. The lock is held.
func (s *Subscriber) locksSince(db uint8, pattern string, seen *fsm.Place, detailed bool) ([]reply.Value, reply.Value) {
	last := s.broker.locks.last()
	if seen == nil {
		return []reply.Value{message("pmessage", pattern, lockChannel(db, ""), lockMessage(&fsm.Event{Name: "watch", Place: last}, detailed))}, reply.Value{}
	}
	if last.Before(*seen) && last != (fsm.Place{}) {
		return nil, errWatchAhead
	}
	events, ok := s.broker.locks.after(*seen)
	if !ok {
		return nil, errWatchMissed
	}
	var missed []reply.Value
	left := resumeStepsMax
	for e := range events {
		if detailed && !hasDetails(e) {
			continue // CompleteLocks will push it
		}
		channel := lockChannel(e.DB, e.Key)
		matched, steps := match(pattern, channel)
		left -= steps
		if left < 0 {
			return nil, errWatchMissed
		}
		if matched || isFlushOf(pattern, e, channel) {
			missed = append(missed, message("pmessage", pattern, channel, lockMessage(s.visible(e), detailed)))
		}
	}
	return missed, reply.Value{}
}
