package pubsub

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/resp"
)

// Kind is a kind of subscription.
type Kind int

// The kinds of subscriptions.
const (
	Channel Kind = iota // SUBSCRIBE
	Pattern             // PSUBSCRIBE, LOCK.WATCH
	Shard               // SSUBSCRIBE
	kinds
)

// Valid reports whether there is such a kind.
func (k Kind) Valid() bool { return k >= 0 && k < kinds }

// topicName names a channel or pattern in one keyspace: channels belong to the port of a connection.
type topicName struct {
	space uint8
	name  string
}

// topic is a channel or pattern that has subscribers. The broker's lock guards it.
type topic struct {
	topicName
	kind      Kind
	subs      map[*Subscriber]bool
	detailed  map[*Subscriber]fsm.Place // those of subs that get lock events with details, and after which place
	cost      meter                     // of matching the pattern
	suspended uint64                    // the entry in which all its subscribers are suspended
}

// Broker knows the subscriptions of a node's connections and pushes messages to them.
type Broker struct {
	// Delivered counts the messages for subscribers, and Dropped those of them that the
	// connection didn't take: it was gone or too far behind.
	Delivered, Dropped atomic.Int64

	mu     sync.Mutex
	topics [kinds]map[topicName]*topic
	// patterns has all patterns, lockPatterns and lockChannels the topics that are about locks.
	patterns, lockPatterns, lockChannels index
	// detailedPatterns has those of lockPatterns that have detailed subscribers.
	detailedPatterns index

	backlog   backlog
	followers map[*Subscriber]bool // the subscribers of proxies
	groups    [groupCount]group

	locks    lockHistory
	nextLock chan struct{} // see NextLockEvent; nil if nobody waits
	changed  func(n int)
	budget   budget
}

// NewBroker returns a Broker without subscribers. It calls changed with the difference when the
// number of subscriptions changes, before the change is confirmed to the client. changed must
// return soon.
func NewBroker(changed func(n int)) *Broker {
	b := &Broker{changed: changed, patterns: newIndex(), lockPatterns: newIndex(), lockChannels: newIndex(), detailedPatterns: newIndex()}
	b.followers = map[*Subscriber]bool{}
	for kind := range b.topics {
		b.topics[kind] = map[topicName]*topic{}
	}
	b.StartEvents()
	return b
}

// match reports whether a channel matches a pattern, and returns the cost as StepsMax counts it. The limit of a pattern doesn't depend
// on other patterns.
func match(pattern, channel string) (ok bool, steps int) {
	weight := 1
	if len(pattern) > classBytesPerStep && strings.Contains(pattern, "[") { // a class is one step of a match, however long it is
		weight += len(pattern) / classBytesPerStep
	}
	left := matchStepsMax / weight
	ok = fsm.MatchCounted(pattern, channel, &left)
	return ok, 1 + (matchStepsMax/weight-left)*weight/matchStepsPerStep
}

// matches reports whether a message on a channel is for the subscribers of a pattern, and charges that to the entry. If they are all
// suspended, it cuts them off instead. The lock is held.
func (b *Broker) matches(t *topic, channel string) bool {
	if t.suspended == b.budget.entry {
		for s := range t.subs {
			b.cutOff(s)
		}
		return false
	}
	ok, steps := match(t.name, channel)
	b.spend(&t.cost, steps)
	return ok
}

// Publish pushes a message of PUBLISH to the subscribers of its channel.
func (b *Broker) Publish(space uint8, channel, payload string) {
	b.publish(audienceOf(channel), space, channel, payload)
}

// PublishAbout is Publish for a message about a lock: only subscribers that may read the lock get it.
func (b *Broker) PublishAbout(lock string, space uint8, channel, payload string) {
	b.publish(audience{lock: lock, limited: true}, space, channel, payload)
}

func (b *Broker) publish(to audience, space uint8, channel, payload string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pushMessage(to, Channel, space, channel, payload)
}

// messageWords has the first word of a message for each kind of subscription.
var messageWords = [kinds]string{"message", "pmessage", "smessage"}

// pushMessage pushes a message on a channel or a shard channel. The lock is held.
func (b *Broker) pushMessage(to audience, kind Kind, space uint8, channel, payload string) {
	b.push(to, b.topics[kind][topicName{space, channel}], messageWords[kind], channel, payload)
	if kind == Shard {
		return
	}
	for _, t := range b.matching(space, channel, func(t *topic) bool { return b.matches(t, channel) }) {
		b.push(to, t, messageWords[Pattern], t.name, channel, payload)
	}
}

// matching returns the candidates for a channel that matches accepts, in an order that is the same on every node. The lock is held.
func (b *Broker) matching(space uint8, channel string, matches func(*topic) bool) (found []*topic) {
	b.patterns.candidates(space, channel, func(t *topic) {
		if matches(t) {
			found = append(found, t)
		}
	})
	slices.SortFunc(found, func(a, b *topic) int { return strings.Compare(a.name, b.name) })
	return found
}

// SentinelSpace is the space of channels on ports for Sentinel clients. Nobody can publish to them.
const SentinelSpace = fsm.SeatsMax + 1

// AnnounceTo is Announce for the subscribers that include accepts. include is called under the broker's lock.
func (b *Broker) AnnounceTo(channel, payload string, include func(*Subscriber) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	push := func(t *topic, words ...string) {
		var encoded encodings
		for s := range t.subs {
			if include(s) {
				b.deliver(s, &encoded, false, words...)
			}
		}
	}
	for _, space := range []uint8{fsm.SharedSpace, SentinelSpace} {
		if t := b.topics[Channel][topicName{space, channel}]; t != nil {
			push(t, "message", channel, payload)
		}
		b.patterns.candidates(space, channel, func(t *topic) {
			if fsm.MatchWithin(t.name, channel, matchStepsMin) {
				push(t, "pmessage", t.name, channel, payload)
			}
		})
	}
}

// push queues a message for those subscribers of a topic that are in the audience, and charges that to the entry. t may be nil. The lock
// is held.
func (b *Broker) push(to audience, t *topic, words ...string) {
	if t == nil {
		return
	}
	var encoded, redacted encodings
	for s := range t.subs {
		if !t.wants(s, to) {
			b.spend(&s.cost, 1)
			continue
		}
		ok, steps := true, 0
		if to.limited {
			ok, steps = s.mayRead(to.lock)
		}
		if s.suspended == b.budget.entry && (ok || b.budget.ended >= roundsMax) {
			b.cutOff(s)
			continue
		}
		if ok {
			if e, last := s.visible(to.event), len(words)-1; e != to.event {
				b.deliver(s, &redacted, to.kept, append(words[:last:last], lockMessage(e, to.detailed))...)
			} else {
				b.deliver(s, &encoded, to.kept, words...)
			}
			steps += PushSteps
		}
		b.spend(&s.cost, 1+steps)
	}
}

// encodings has the bytes of a message for each version of the protocol that it was needed in.
type encodings [4][]byte

// encode returns a message in the subscriber's protocol.
func (s *Subscriber) encode(encoded *encodings, words []string) []byte {
	protocol := s.conn.Protocol()
	if encoded[protocol] == nil {
		encoded[protocol] = resp.Append(nil, protocol, message(words...))
	}
	return encoded[protocol]
}

// deliver queues a message for a subscriber. kept is that of its audience. The lock is held.
func (b *Broker) deliver(s *Subscriber, encoded *encodings, kept bool, words ...string) {
	if s.isMuted() {
		return
	}
	bytes := s.encode(encoded, words)
	if s.framed {
		bytes = s.frame(bytes, kept)
	}
	if !s.conn.Push(bytes) {
		b.Dropped.Add(1)
	}
	b.Delivered.Add(1)
}

// message returns a message in the form of the protocol.
func message(words ...string) reply.Value {
	v := reply.Strings(words)
	v.Kind = reply.Push
	return v
}

// Receivers returns how many subscribers a message has, as PUBLISH (kind Channel) and SPUBLISH
// (kind Shard) count them.
func (b *Broker) Receivers(kind Kind, space uint8, channel string) int {
	type candidate struct {
		pattern string
		subs    int
	}
	var candidates []candidate
	b.mu.Lock()
	n := b.count(kind, space, channel)
	if kind != Shard {
		b.patterns.candidates(space, channel, func(t *topic) { candidates = append(candidates, candidate{t.name, len(t.subs)}) })
	}
	b.mu.Unlock() // the state machine must not wait for the matches a second time
	for left := StepsMax; len(candidates) > 0 && left > 0; candidates = candidates[1:] {
		ok, steps := match(candidates[0].pattern, channel)
		left -= steps
		if ok {
			n += candidates[0].subs
		}
	}
	return n
}

// count returns the number of subscribers of a topic. The lock is held.
func (b *Broker) count(kind Kind, space uint8, name string) int {
	if t := b.topics[kind][topicName{space, name}]; t != nil {
		return len(t.subs)
	}
	return 0
}

// Names returns the names of a keyspace that have subscribers and match a pattern, in any order.
func (b *Broker) Names(kind Kind, space uint8, pattern string) (names []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	steps := max(matchStepsMin, matchStepsMax/max(1, len(b.topics[kind]))) // the state machine waits for the lock
	for t := range b.topics[kind] {
		if t.space == space && (pattern == "*" || fsm.MatchWithin(pattern, t.name, steps)) {
			names = append(names, t.name)
		}
	}
	return names
}

// Subscribers returns how many subscribers each of the names has.
func (b *Broker) Subscribers(kind Kind, space uint8, names []string) []int {
	b.mu.Lock()
	defer b.mu.Unlock()
	counts := make([]int, len(names))
	for i, name := range names {
		counts[i] = b.count(kind, space, name)
	}
	return counts
}

// LongestSubscribed returns the age of the oldest subscription to a name, or 0 if there is none.
func (b *Broker) LongestSubscribed(kind Kind, space uint8, name string) (age time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if t := b.topics[kind][topicName{space, name}]; t != nil {
		for s := range t.subs {
			age = max(age, time.Since(s.names[kind][name]))
		}
	}
	return age
}

// Sizes returns how many channels, patterns and shard channels have subscribers.
func (b *Broker) Sizes() (channels, patterns, shards int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.topics[Channel]), len(b.topics[Pattern]), len(b.topics[Shard])
}

// indexesOf returns the indexes that have a topic.
func (b *Broker) indexesOf(t *topic) []index {
	switch locks := strings.HasPrefix(t.name, fsm.LockChannelPrefix); {
	case t.kind == Pattern && locks:
		return []index{b.patterns, b.lockPatterns}
	case t.kind == Pattern:
		return []index{b.patterns}
	case t.kind == Channel && locks:
		return []index{b.lockChannels}
	}
	return nil
}

// add adds a subscriber of a topic, unless it is cut off. The lock is held.
func (b *Broker) add(kind Kind, name string, s *Subscriber) {
	if s.IsCutOff() {
		return
	}
	t := b.topics[kind][topicName{s.space, name}]
	if t == nil {
		t = &topic{topicName: topicName{s.space, name}, kind: kind, subs: map[*Subscriber]bool{}}
		b.topics[kind][t.topicName] = t
		for _, x := range b.indexesOf(t) {
			x.add(t)
		}
	}
	t.subs[s], t.suspended = true, 0
	b.changed(1)
}

// remove removes a subscriber of a topic, if it is one. The lock is held.
func (b *Broker) remove(kind Kind, name string, s *Subscriber) {
	t := b.topics[kind][topicName{s.space, name}]
	if t == nil || !t.subs[s] {
		return
	}
	delete(t.subs, s)
	b.removeDetailed(t, s)
	b.changed(-1)
	if len(t.subs) == 0 {
		delete(b.topics[kind], t.topicName)
		for _, x := range b.indexesOf(t) {
			x.remove(t)
		}
	}
}
