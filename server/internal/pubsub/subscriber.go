package pubsub

import (
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/resp"
)

// Subscriber has the subscriptions of one connection. Counts may be called from any goroutine,
// the other methods by the owner of the connection only.
type Subscriber struct {
	broker *Broker
	conn   *resp.Conn
	space  uint8
	user   func() *acl.User            // see SetUser
	names  [kinds]map[string]time.Time // with the time of each subscription
	counts [kinds]atomic.Int32         // the lengths of names
	size   int
	following

	cost      meter       // of its messages; the broker's lock guards it and suspended
	suspended uint64      // the entry in which it gets no more messages: see budget
	cut       atomic.Bool // see IsCutOff
}

// NewSubscriber returns a Subscriber without subscriptions for a connection to a keyspace.
func (b *Broker) NewSubscriber(conn *resp.Conn, space uint8) *Subscriber {
	return &Subscriber{broker: b, conn: conn, space: space}
}

// SetSpace changes the keyspace of the subscriber. It must be called before the first subscription.
func (s *Subscriber) SetSpace(space uint8) { s.space = space }

// SetUser limits the events of locks to those whose keys a user may read. user returns the connection's user with the rules in force, nil
// if it was deleted. It is called from any goroutine, under the broker's lock. SetUser must be called before the first subscription.
func (s *Subscriber) SetUser(user func() *acl.User) { s.user = user }

// mayRead reports whether the subscriber may get the events of a lock, and how many patterns that was matched against at most.
func (s *Subscriber) mayRead(lock string) (ok bool, patterns int) {
	if s.user == nil {
		return true, 0
	}
	u := s.user()
	if u == nil {
		return false, 0
	}
	return u.PermitsKey(acl.Key{Name: lock, Access: acl.Read}, fsm.Match), u.Patterns()
}

// userName returns the name of the subscriber's user, "" if it has none.
func (s *Subscriber) userName() string {
	if s.user != nil {
		if u := s.user(); u != nil {
			return u.Name
		}
	}
	return ""
}

// IsCutOff reports whether the subscriber may have missed a message: see Broker.Overrun. It gets no further ones, and must be
// disconnected. IsCutOff may be called from any goroutine.
func (s *Subscriber) IsCutOff() bool { return s.cut.Load() }

// Counts returns the numbers of subscriptions. They include each subscription from before its
// confirmation on.
func (s *Subscriber) Counts() (channels, patterns, shards int) {
	return int(s.counts[Channel].Load()), int(s.counts[Pattern].Load()), int(s.counts[Shard].Load())
}

// Current returns the names of a kind, with the time of each subscription. It may be called from any goroutine.
func (s *Subscriber) Current(kind Kind) map[string]time.Time {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	return maps.Clone(s.names[kind])
}

// Active reports whether there are subscriptions.
func (s *Subscriber) Active() bool {
	channels, patterns, shards := s.Counts()
	return channels+patterns+shards > 0
}

// Size returns how many bytes the subscriptions take.
func (s *Subscriber) Size() int { return s.size }

// Subscribe adds subscriptions and confirms each, also those that there were. The
// confirmations are pushed to the connection while nothing can be published, so that every
// later message comes behind them. With inPlace they are returned instead, for the reply to an
// EXEC. It returns false if the connection is closed.
func (s *Subscriber) Subscribe(kind Kind, names []string, inPlace bool) ([]reply.Value, bool) {
	s.conn.StartPushes()
	return s.change(names, inPlace, func(names []string) (confirmations []reply.Value) {
		for _, name := range names {
			s.add(kind, name)
			confirmations = append(confirmations, s.confirmation(kind, "subscribe", reply.String(name)))
		}
		return confirmations
	})
}

// Unsubscribe removes the named subscriptions, or all of a kind if there are no names, and
// confirms each as Subscribe does.
func (s *Subscriber) Unsubscribe(kind Kind, names []string, inPlace bool) ([]reply.Value, bool) {
	if len(names) == 0 {
		names = s.Names(kind)
	}
	return s.change(names, inPlace, func(names []string) (confirmations []reply.Value) {
		for _, name := range names {
			s.remove(kind, name)
			confirmations = append(confirmations, s.confirmation(kind, "unsubscribe", reply.String(name)))
		}
		if len(names) == 0 {
			confirmations = append(confirmations, s.confirmation(kind, "unsubscribe", reply.Null))
		}
		return confirmations
	})
}

// AnnounceIfAll pushes a message of this node to the connection if it has subscribed to the pattern *. It may be called from any goroutine.
func (s *Subscriber) AnnounceIfAll(channel, payload string) {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	if s.has(Pattern, "*") {
		s.broker.deliver(s, new(encodings), false, "pmessage", "*", channel, payload)
	}
}

// Permitted reports whether a user may listen to all that the connection is subscribed to. It may be called from any goroutine.
func (s *Subscriber) Permitted(u *acl.User) bool {
	if !s.Active() {
		return true
	}
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	for kind, names := range s.names {
		for name := range names {
			if !fsm.MayListen(u, acl.Channel{Name: name, Pattern: Kind(kind) == Pattern}) {
				return false
			}
		}
	}
	return true
}

// Leave removes all subscriptions without a confirmation.
func (s *Subscriber) Leave() {
	if !s.Active() {
		return
	}
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	s.removeAll()
}

// removeAll removes all subscriptions. The broker's lock is held.
func (s *Subscriber) removeAll() {
	for kind, names := range s.names {
		for name := range names {
			s.remove(Kind(kind), name)
		}
	}
}

// change runs f under the broker's lock for some names at a time, since the state machine may
// wait for the lock, and pushes or returns the messages that f returns.
func (s *Subscriber) change(names []string, inPlace bool, f func(names []string) []reply.Value) (messages []reply.Value, ok bool) {
	for {
		some := names[:min(len(names), namesAtOnce)]
		returned, ok := s.changeSome(some, inPlace, f)
		messages = append(messages, returned...)
		names = names[len(some):]
		if len(names) == 0 || !ok {
			return messages, ok
		}
	}
}

func (s *Subscriber) changeSome(names []string, inPlace bool, f func(names []string) []reply.Value) ([]reply.Value, bool) {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	messages := f(names)
	if inPlace {
		return messages, true
	}
	return nil, s.conn.Push(resp.Append(nil, s.conn.Protocol(), resp.Several(messages...)))
}

// add adds a subscription, if there is none. The broker's lock is held.
func (s *Subscriber) add(kind Kind, name string) {
	if s.has(kind, name) {
		return
	}
	if s.names[kind] == nil {
		s.names[kind] = map[string]time.Time{}
	}
	name = strings.Clone(name) // it is a part of what was read with it
	s.names[kind][name] = time.Now()
	s.size += EntryOverhead + len(name)
	s.counts[kind].Add(1)
	s.groups.add(kind, s.space, name)
	s.enlist()
	s.broker.add(kind, name, s)
}

// remove removes a subscription, if there is one. The broker's lock is held.
func (s *Subscriber) remove(kind Kind, name string) {
	if !s.has(kind, name) {
		return
	}
	delete(s.names[kind], name)
	if len(s.names[kind]) == 0 {
		s.names[kind] = nil // a map keeps the memory that it once needed
	}
	s.size -= EntryOverhead + len(name)
	s.counts[kind].Add(-1)
	s.enlist()
	s.broker.remove(kind, name, s)
}

// confirmation returns the reply to one name of a command. It tells how many subscriptions
// there are: shard channels count apart.
func (s *Subscriber) confirmation(kind Kind, verb string, name reply.Value) reply.Value {
	channels, patterns, shards := s.Counts()
	n := channels + patterns
	if kind == Shard {
		n = shards
	}
	return reply.Value{Kind: reply.Push, Elems: []reply.Value{
		reply.String([...]string{"", "p", "s"}[kind] + verb), name, reply.Integer(int64(n)),
	}}
}

func (s *Subscriber) has(kind Kind, name string) bool {
	_, ok := s.names[kind][name]
	return ok
}
