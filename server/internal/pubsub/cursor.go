package pubsub

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/relay"
)

// A proxy's subscriber can resume on any node. Every node gets all published messages in the order of the log, and keeps the last ones.
// Each message carries a cursor, from which the next node replays. Frames with cursors are pushed under the broker's lock, like messages,
// so a cursor never overtakes a message that it covers.

// cursor says which messages a subscriber has received: all before a place, and some of those at it. One PUBLISH gives a subscriber the
// message of its channel first, and then those of its patterns in the order of their names.
type cursor struct {
	place fsm.Place
	got   uint64
}

// every is the Number of a place behind all events of its entry, and the got of a cursor behind all messages at its place.
const every = math.MaxUint32

func (c cursor) String() string { return placeText(c.place) + "-" + strconv.FormatUint(c.got, 10) }

func parseCursor(text string) (c cursor, ok bool) {
	_, err := fmt.Sscanf(text, "%d-%d-%d", &c.place.Index, &c.place.Number, &c.got)
	return c, err == nil
}

func later(p, q fsm.Place) fsm.Place {
	if p.Before(q) {
		return q
	}
	return p
}

// published is a message of PUBLISH (kind Channel) or SPUBLISH (kind Shard).
type published struct {
	topicName
	kind    Kind
	payload string
	place   fsm.Place
}

func (m *published) size() int { return EntryOverhead + len(m.name) + len(m.payload) }

// backlog has the last published messages. The broker's lock guards it.
type backlog struct {
	messages []published // the oldest first
	first    int         // those before it are dropped
	bytes    int
	floor    fsm.Place // all messages behind this place are kept
	at       fsm.Place // all messages up to this place have been pushed, or are being pushed
}

func (l *backlog) add(m published) {
	l.messages, l.at = append(l.messages, m), later(l.at, m.place)
	for l.bytes += m.size(); l.bytes > backlogBytesMax; l.first++ {
		oldest := &l.messages[l.first]
		l.bytes -= oldest.size()
		l.floor, *oldest = later(l.floor, oldest.place), published{}
	}
	if l.first > len(l.messages)/2 {
		l.messages, l.first = slices.Delete(l.messages, 0, l.first), 0
	}
}

// from returns the messages that a cursor may lack. It returns false if some are not kept, or if the cursor is ahead of this node.
func (l *backlog) from(c cursor) ([]published, bool) {
	if c.place.Before(l.floor) || c.place == l.floor && c.got != every || l.at.Before(c.place) {
		return nil, false
	}
	kept := l.messages[l.first:]
	return kept[sort.Search(len(kept), func(i int) bool { return !kept[i].place.Before(c.place) }):], true
}

// PublishEvent pushes the message of a Published event to its subscribers, and keeps it for those that resume. skipped is as for Advance.
func (b *Broker) PublishEvent(e *fsm.Event, skipped uint64) {
	m := published{topicName{e.Space, e.Key}, Channel, e.Payload, e.Place}
	if e.Name == "spublish" {
		m.kind = Shard
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.skip(skipped)
	b.backlog.add(m)
	to := audienceOf(m.name)
	to.kept = true
	b.pushMessage(to, m.kind, m.space, m.name, m.payload)
	b.noteFence(&m)
}

// Advance says that the broker has had the events of all entries up to delivered, except perhaps those up to skipped. It cuts off the
// subscribers of proxies if that is a new gap. It may be called from any goroutine.
func (b *Broker) Advance(skipped, delivered uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.skip(skipped)
	b.backlog.at = later(b.backlog.at, fsm.Place{Index: delivered, Number: every})
}

// skip records that messages up to an entry may be missing. The lock is held.
func (b *Broker) skip(index uint64) {
	if end := (fsm.Place{Index: index, Number: every}); index > 0 && b.backlog.floor.Before(end) {
		for s := range b.followers {
			s.cut.Store(true)
		}
		b.backlog.floor, b.backlog.at = end, later(b.backlog.at, end)
	}
}

// following is the state of a Subscriber whose connection is a proxy's. The broker's lock guards it.
type following struct {
	framed   bool   // see SetFramed
	resuming bool   // it is counted, but gets no messages yet: see Resume
	sent     cursor // the last one
	groups   Groups // of all its subscriptions so far
}

// SetFramed says whether messages are preceded by the frames of package relay. It must be set before the first subscription.
func (s *Subscriber) SetFramed(on bool) {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	s.framed = on
	s.enlist()
}

// enlist keeps Broker.followers current. The lock is held.
func (s *Subscriber) enlist() {
	if s.framed && s.Active() {
		s.broker.followers[s] = true
	} else {
		delete(s.broker.followers, s)
	}
}

// frame returns a message behind its frame. kept says that it is one for the newest message of the backlog. The lock is held.
func (s *Subscriber) frame(message []byte, kept bool) []byte {
	next := cursor{s.broker.backlog.at, every}
	switch {
	case kept && s.sent.place == next.place:
		next.got = s.sent.got + 1
	case kept:
		next.got = 1
	}
	s.sent = next
	return appendFramed(nil, next, message)
}

func appendFramed(b []byte, c cursor, message []byte) []byte {
	return append(relay.AppendFrame(b, relay.Message, c.String()), message...)
}

// isMuted reports whether a proxy's subscriber must get neither messages nor cursors. The lock is held.
func (s *Subscriber) isMuted() bool { return s.framed && (s.resuming || s.IsCutOff()) }

// PushCursor pushes a Cursor frame, which is empty without subscriptions.
func (s *Subscriber) PushCursor() {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	s.pushCursor()
}

func (s *Subscriber) pushCursor() {
	if s.isMuted() {
		return
	}
	text := ""
	if s.Active() {
		s.sent = cursor{s.broker.backlog.at, every}
		text = s.sent.String()
	}
	s.conn.Push(relay.AppendFrame(nil, relay.Cursor, text))
}

// PushCursors pushes a Cursor frame to each subscriber of a proxy whose last one is outdated, since other nodes don't keep old messages.
// It may be called from any goroutine.
func (b *Broker) PushCursors() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for s := range b.followers {
		if s.sent.place != b.backlog.at {
			s.pushCursor()
		}
	}
}

// Names returns the subscriptions of a kind, sorted.
func (s *Subscriber) Names(kind Kind) []string { return slices.Sorted(maps.Keys(s.names[kind])) }

// MayMatch reports whether a subscription may get messages on channels that begin with prefix.
func MayMatch(kind Kind, name, prefix string) bool {
	literal := literalPrefix(&topic{topicName: topicName{name: name}, kind: kind})
	return kind != Shard && strings.HasPrefix(literal, prefix) || kind == Pattern && strings.HasPrefix(prefix, literal)
}

// Restore adds subscriptions that the connection had on another node, without confirmations. They count, but get no message before Resume.
func (s *Subscriber) Restore(kind Kind, names []string) {
	s.conn.StartPushes()
	s.change(names, true, func(names []string) []reply.Value {
		s.resuming = true
		for _, name := range names {
			s.add(kind, name)
		}
		return nil
	})
}

// Resume pushes the messages behind a cursor, and then lets new ones pass. The broker must have had all entries that were committed before
// Restore returned. Resume returns false if messages are missing, or if a count may have missed the subscriber: see fence.go.
func (s *Subscriber) Resume(text string) bool {
	b := s.broker
	from, ok := parseCursor(text)
	b.mu.Lock()
	defer b.mu.Unlock()
	messages, kept := b.backlog.from(from)
	if !ok || !kept || s.IsCutOff() || b.isFenced(s.groups, from.place.Index) {
		return false
	}
	missed, ok := s.replay(messages, from)
	if ok {
		s.resuming, s.sent = false, cursor{b.backlog.at, every}
		s.conn.Push(missed)
	}
	return ok
}

// replay returns the subscriber's messages behind a cursor with their frames. It returns false if that takes too long. The lock is held.
func (s *Subscriber) replay(messages []published, from cursor) (missed []byte, ok bool) {
	left := resumeStepsMax
	for i := range messages {
		m := &messages[i]
		found, steps := s.messagesFor(m)
		left -= steps
		if left < 0 || len(missed) > backlogBytesMax {
			return nil, false
		}
		for n, words := range found {
			if at := (cursor{m.place, uint64(n + 1)}); at.place != from.place || at.got > from.got {
				missed = appendFramed(missed, at, s.encode(new(encodings), words))
				s.broker.Delivered.Add(1)
			}
		}
	}
	return missed, true
}

// messagesFor returns the words of the messages that pushMessage would give the subscriber, and the cost. The lock is held.
func (s *Subscriber) messagesFor(m *published) (found [][]string, steps int) {
	if m.space != s.space {
		return nil, 0
	}
	if to := audienceOf(m.name); to.limited {
		if ok, _ := s.mayRead(to.lock); !ok {
			return nil, 1
		}
	}
	if s.has(m.kind, m.name) {
		found = append(found, []string{messageWords[m.kind], m.name, m.payload})
	}
	if m.kind == Shard || len(s.names[Pattern]) == 0 {
		return found, 1
	}
	matched := s.broker.matching(m.space, m.name, func(t *topic) (ok bool) {
		cost := 1
		if t.subs[s] {
			ok, cost = match(t.name, m.name)
		}
		steps += cost
		return ok
	})
	for _, t := range matched {
		found = append(found, []string{messageWords[Pattern], t.name, m.name, m.payload})
	}
	return found, steps
}

// Detach is Leave for a connection that has ended. Its proxy may resume it on another node, but is only expected to if it
// was not told to close its client.
func (s *Subscriber) Detach(expected bool) {
	if s.Active() {
		s.broker.mu.Lock()
		defer s.broker.mu.Unlock()
		s.noteDeparture(expected)
		s.removeAll()
	}
}
