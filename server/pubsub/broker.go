package pubsub

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/resp"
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

// topic is a channel or pattern in one keyspace: channels belong to the port of a connection.
type topic struct {
	space uint8
	name  string
}

// subscribers has the subscribers of each topic.
type subscribers map[topic]map[*Subscriber]bool

// Broker knows the subscriptions of a node's connections and pushes messages to them.
type Broker struct {
	// Delivered counts the messages for subscribers, and Dropped those of them that the
	// connection didn't take: it was gone or too far behind.
	Delivered, Dropped atomic.Int64

	mu     sync.Mutex
	topics [kinds]subscribers
	// lockTopics has the entries of topics that are about locks.
	lockTopics [kinds]subscribers
	locks      lockHistory
	nextLock   chan struct{} // see NextLockEvent; nil if nobody waits
	changed    func(n int)
	// steps is the cost of delivering the current events: see StepsMax. Only the goroutine
	// that publishes uses it.
	steps int
}

// NewBroker returns a Broker without subscribers. It calls changed with the difference when the
// number of subscriptions changes, before the change is confirmed to the client. changed must
// return soon.
func NewBroker(changed func(n int)) *Broker {
	b := &Broker{changed: changed}
	for kind := range b.topics {
		b.topics[kind], b.lockTopics[kind] = subscribers{}, subscribers{}
	}
	return b
}

// StartEvents begins the delivery of the events of one log entry.
func (b *Broker) StartEvents() { b.steps = 0 }

// Overrun reports whether messages since StartEvents were left out because delivering all of
// them would take too long. Subscribers must then be disconnected.
func (b *Broker) Overrun() bool { return b.steps > StepsMax }

// spend counts patterns that a message is matched against. It returns false after an overrun.
func (b *Broker) spend(patterns int) bool {
	b.steps += patterns
	return b.steps <= StepsMax
}

// matchSteps returns how many steps each of n matches may take. All of them happen under the
// broker's lock, for which the state machine waits, and names and patterns can be made to
// match slowly.
func matchSteps(n int) int { return max(matchStepsMin, matchStepsMax/max(1, n)) }

// Publish pushes a message of PUBLISH to the subscribers of its channel.
func (b *Broker) Publish(space uint8, channel, payload string) {
	b.publish(space, audienceOf(channel), channel, payload)
}

// PublishAbout is Publish for a message about a lock: only subscribers that may read the lock get it.
func (b *Broker) PublishAbout(lock string, space uint8, channel, payload string) {
	b.publish(space, audience{lock: lock, limited: true}, channel, payload)
}

func (b *Broker) publish(space uint8, to audience, channel, payload string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.spend(len(b.topics[Pattern])) {
		return
	}
	b.push(to, b.topics[Channel][topic{space, channel}], "message", channel, payload)
	steps := matchSteps(len(b.topics[Pattern]))
	for t, subs := range b.topics[Pattern] {
		if t.space == space && fsm.MatchWithin(t.name, channel, steps) {
			b.push(to, subs, "pmessage", t.name, channel, payload)
		}
	}
}

// SentinelSpace is the space of channels on ports for Sentinel clients. Nobody can publish to them.
const SentinelSpace = fsm.SeatsMax + 1

// Announce pushes a message of this node to the subscribers of a channel on the shared port and on ports for Sentinel clients: to those
// that speak TLS, or to the others. It may be called from any goroutine.
func (b *Broker) Announce(channel, payload string, tls bool) {
	b.AnnounceTo(channel, payload, func(s *Subscriber) bool { return s.conn.TLS() == tls })
}

// AnnounceTo is Announce for the subscribers that include accepts. include is called under the broker's lock.
func (b *Broker) AnnounceTo(channel, payload string, include func(*Subscriber) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	push := func(subs map[*Subscriber]bool, words ...string) {
		for s := range subs {
			if include(s) {
				b.deliver(map[*Subscriber]bool{s: true}, words...)
			}
		}
	}
	for _, space := range []uint8{fsm.SharedSpace, SentinelSpace} {
		push(b.topics[Channel][topic{space, channel}], "message", channel, payload)
		steps := matchSteps(len(b.topics[Pattern]))
		for t, subs := range b.topics[Pattern] {
			if t.space == space && fsm.MatchWithin(t.name, channel, steps) {
				push(subs, "pmessage", t.name, channel, payload)
			}
		}
	}
}

// PublishShard pushes a message of SPUBLISH to the subscribers of its channel.
func (b *Broker) PublishShard(space uint8, channel, payload string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.spend(0) {
		b.push(audienceOf(channel), b.topics[Shard][topic{space, channel}], "smessage", channel, payload)
	}
}

// push encodes a message once for each protocol and queues it for those of its subscribers that are in the audience. The lock is held.
func (b *Broker) push(to audience, subs map[*Subscriber]bool, words ...string) {
	b.steps += PushSteps * len(subs)
	b.deliver(b.narrow(subs, to), words...)
}

// deliver is push to all of subs, without its cost. The lock is held.
func (b *Broker) deliver(subs map[*Subscriber]bool, words ...string) {
	if len(subs) == 0 {
		return
	}
	v := message(words...)
	var encoded [4][]byte
	for s := range subs {
		protocol := s.conn.Protocol()
		if encoded[protocol] == nil {
			encoded[protocol] = resp.Append(nil, protocol, v)
		}
		if !s.conn.Push(encoded[protocol]) {
			b.Dropped.Add(1)
		}
	}
	b.Delivered.Add(int64(len(subs)))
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
	b.mu.Lock()
	defer b.mu.Unlock()
	n := len(b.topics[kind][topic{space, channel}])
	if kind == Shard {
		return n
	}
	steps := matchSteps(len(b.topics[Pattern]))
	for t, subs := range b.topics[Pattern] {
		if t.space == space && fsm.MatchWithin(t.name, channel, steps) {
			n += len(subs)
		}
	}
	return n
}

// Names returns the names of a keyspace that have subscribers and match a pattern, in any order.
func (b *Broker) Names(kind Kind, space uint8, pattern string) (names []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	steps := matchSteps(len(b.topics[kind]))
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
		counts[i] = len(b.topics[kind][topic{space, name}])
	}
	return counts
}

// Sizes returns how many channels, patterns and shard channels have subscribers.
func (b *Broker) Sizes() (channels, patterns, shards int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.topics[Channel]), len(b.topics[Pattern]), len(b.topics[Shard])
}

// add adds a subscriber of a topic. The lock is held.
func (b *Broker) add(kind Kind, name string, s *Subscriber) {
	t := topic{s.space, name}
	if b.topics[kind][t] == nil {
		b.topics[kind][t] = map[*Subscriber]bool{}
		if strings.HasPrefix(name, fsm.LockChannelPrefix) {
			b.lockTopics[kind][t] = b.topics[kind][t]
		}
	}
	b.topics[kind][t][s] = true
	b.changed(1)
}

// remove removes a subscriber of a topic. The lock is held.
func (b *Broker) remove(kind Kind, name string, s *Subscriber) {
	t := topic{s.space, name}
	delete(b.topics[kind][t], s)
	b.changed(-1)
	if len(b.topics[kind][t]) == 0 {
		delete(b.topics[kind], t)
		delete(b.lockTopics[kind], t)
	}
}
