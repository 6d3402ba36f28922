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
	lock    string
	limited bool
}

// audienceOf returns the audience of a message that a client has published.
func audienceOf(channel string) audience {
	lock, ok := fsm.LockOfChannel(channel)
	return audience{lock: lock, limited: ok}
}

// eventAudience returns the audience of an event. A flush names no lock, and concerns every subscriber.
func eventAudience(e *fsm.Event) audience { return audience{lock: e.Key, limited: e.Name != "flush"} }

// lockChannel returns the channel of a lock's events. A pattern that doesn't begin with its prefix gets none of them: a client that
// subscribes to all channels didn't ask for all locks.
func lockChannel(db uint8, name string) string {
	return fsm.LockChannelPrefix + strconv.Itoa(int(db)) + "__:" + name
}

// lockMessage returns the message of an event: its place in the log, its name, the fencing token
// or 0, and the owner or whoever caused it.
func lockMessage(e *fsm.Event) string {
	by := cmp.Or(e.Payload, e.Owner)
	return placeText(e.Place) + " " + e.Name + " " + strconv.FormatUint(e.Token, 10) + " " + by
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
	if b.lockPatterns.empty() && b.lockChannels.empty() {
		return
	}
	channel, to := lockChannel(e.DB, e.Key), eventAudience(e)
	b.lockPatterns.candidates(e.Space, channel, func(t *topic) {
		if !isFlushOf(t.name, e, channel) && b.matches(t, channel) {
			b.push(to, t, "pmessage", t.name, channel, lockMessage(e))
		}
	})
	if e.Name == "flush" {
		b.publishFlush(e, channel)
	} else if t := b.topics[Channel][topicName{e.Space, channel}]; t != nil {
		b.push(to, t, "message", channel, lockMessage(e))
	}
}

// CompleteLocks adds the holders and times in events to the kept events at the same places, which came from the leader without them. It
// pushes nothing to subscribers.
func (b *Broker) CompleteLocks(events []fsm.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range events {
		if e := &events[i]; e.Kind == fsm.LockChanged && b.locks.complete(e) {
			b.notifyNextLock()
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

// publishFlush pushes a flush to the subscribers of all locks of its database. The lock is held.
func (b *Broker) publishFlush(e *fsm.Event, channel string) {
	to, text := eventAudience(e), lockMessage(e)
	for _, t := range b.lockPatterns.under(e.Space, channel) {
		if isFlushOf(t.name, e, channel) {
			b.push(to, t, "pmessage", t.name, channel, text)
		}
	}
	for _, t := range b.lockChannels.under(e.Space, channel) {
		b.push(to, t, "message", t.name, text)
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

// WatchLocks subscribes to the events of the locks whose names match a pattern, as LOCK.WATCH. The
// first messages are the events after a place that the client has seen or, if seen is nil, one
// that tells the place at which the subscription begins. Nothing can come between them and the
// next events. If the node doesn't know all events after seen, the reply is an error.
func (s *Subscriber) WatchLocks(db uint8, name string, seen *fsm.Place, inPlace bool) ([]reply.Value, bool) {
	pattern := lockChannel(db, name)
	s.conn.StartPushes()
	return s.change(nil, inPlace, func([]string) []reply.Value {
		first, refusal := s.broker.locksSince(db, pattern, seen)
		if refusal.IsError() {
			return []reply.Value{refusal}
		}
		if !s.mayWatch(pattern) { // the rights have changed since the command was checked
			return []reply.Value{fsm.NoPermission(nil, acl.DeniedKey)}
		}
		s.add(Pattern, pattern)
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
func (b *Broker) locksSince(db uint8, pattern string, seen *fsm.Place) ([]reply.Value, reply.Value) {
	last := b.locks.last()
	if seen == nil {
		return []reply.Value{message("pmessage", pattern, lockChannel(db, ""), placeText(last)+" watch 0 ")}, reply.Value{}
	}
	if last.Before(*seen) && last != (fsm.Place{}) {
		return nil, errWatchAhead
	}
	events, ok := b.locks.after(*seen)
	if !ok {
		return nil, errWatchMissed
	}
	var missed []reply.Value
	left := resumeStepsMax
	for e := range events {
		channel := lockChannel(e.DB, e.Key)
		matched, steps := match(pattern, channel)
		if left -= steps; left < 0 {
			return nil, errWatchMissed
		}
		if matched || isFlushOf(pattern, e, channel) {
			missed = append(missed, message("pmessage", pattern, channel, lockMessage(e)))
		}
	}
	return missed, reply.Value{}
}
