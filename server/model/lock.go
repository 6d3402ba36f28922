package model

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/origin"
)

// Values of Lock.Mode. It is empty if the scripts of a library decide how the lock is held.
const (
	ModeShared  = "shared"
	ModePermits = "permits"
	ModeDelay   = "delay"
)

// State is the result of Lock.State. The values are those of `redfence explain --json`.
type State string

// States of a name.
const (
	Free      State = "free"
	Held      State = "held"
	Reserved  State = "offered"   // for the first waiter
	Delayed   State = "delayed"   // a lease has expired, and its delay has not
	Undecided State = "undecided" // no owner has a majority of the seats, but one may hold the lock with votes of other masters
	Value     State = "value"     // the key doesn't look like a lock
)

// Client describes the client that holds a lock or waits for it.
type Client struct {
	Owner, Name, Addr, Library, Node, User string
	Origin                                 origin.Origin // of a proxy's client; Addr and Node are then those of the proxy's connection

	Session   int64         // 0 for none
	Waited    time.Duration // in the queue, if HasWaited is set
	HasWaited bool          // false for a holder, and for a waiter that the leader knows only from a snapshot
}

// Grant is one holder of a lock, or the vote of one seat.
type Grant struct {
	Client
	HasOwner  bool          // false for a collection, and for a string that is longer than any owner
	Token     int64         // 0 for none
	Held      time.Duration // since the grant
	Left      time.Duration // of the lease; negative without one
	Delay     time.Duration // after an expiry
	Note      string
	Holds     int // of a re-entrant lock, else 0
	Seat      int64
	Ephemeral bool
	Reserved  bool
}

// Lock is a name that exists. Its own Grant describes the key as a whole.
type Lock struct {
	Grant
	Key, Type, Mode, Through string
	Listed                   bool    // the lock can have any number of holders; otherwise Holders has only its own Grant
	Holders                  []Grant // the first ones, by owner
	Holding, Permits         int64
	DelayLeft                time.Duration
	Votes                    []Grant
	Waiting                  int64
	Waiters                  []Client // the first ones, in the order of the queue
	Members                  []string // the first ones of a small collection with a lease
	Native                   bool     // LOCK.ACQUIRE created it
}

// Session is a lease over many locks. Of its Grant, only Client and Left are set.
type Session struct {
	Grant
	ID, Locks int64
	Title     string
	Open, TTL time.Duration
}

// ParseLock decodes a lock of LOCK.INFO or LOCK.LIST. It returns nil if the name is free.
func ParseLock(v reply.Value) *Lock {
	if len(v.Elems) == 0 {
		return nil
	}
	l := &Lock{
		Grant: parseGrant(v), Key: field(v, "name").Str, Type: field(v, "type").Str, Mode: field(v, "mode").Str, Through: field(v, "through").Str,
		Permits: field(v, "permits").Int, DelayLeft: millis(field(v, "delay-left-ms")), Votes: parseList(field(v, "seats"), parseGrant),
		Waiting: field(v, "waiting").Int, Waiters: parseList(field(v, "waiters"), parseClient),
		Members: parseList(field(v, "members"), func(m reply.Value) string { return m.Str }),
	}
	if l.Token == 0 { // without a grant, the reply has the lease of only one vote
		for _, vote := range l.Votes {
			if l.Left >= 0 && (vote.Left < 0 || vote.Left > l.Left) {
				l.Left = vote.Left
			}
		}
	}
	l.Holders, l.Holding = []Grant{l.Grant}, 1
	if holders := field(v, "holders"); !holders.IsNull() {
		l.Listed, l.Holders, l.Holding = true, parseList(holders, parseGrant), field(v, "holding").Int
	}
	l.Native = field(v, "native").Int == 1 || l.Type == "lock" || l.Session != 0 || l.Delay > 0 || l.Note != "" || l.Holds > 0 || l.Ephemeral
	return l
}

// ParseSession decodes a session of SESSION.LIST.
func ParseSession(v reply.Value) Session {
	return Session{
		Grant: parseGrant(v), ID: field(v, "id").Int, Locks: field(v, "locks").Int, Title: field(v, "name").Str,
		Open: millis(field(v, "open-ms")), TTL: millis(field(v, "ttl-ms")),
	}
}

func parseGrant(v reply.Value) Grant {
	return Grant{
		Client: parseClient(v), HasOwner: !field(v, "owner").IsNull(), Token: field(v, "token").Int, Held: millis(field(v, "held-ms")),
		Left: millis(field(v, "pttl")), Delay: millis(field(v, "delay-ms")), Note: field(v, "note").Str,
		Holds: len(field(v, "holds").Elems), Seat: field(v, "seat").Int, Ephemeral: field(v, "ephemeral").Int == 1, Reserved: field(v, "offered").Int == 1,
	}
}

func parseClient(v reply.Value) Client {
	c := ClientOf(func(name string) string { return field(v, name).Str })
	c.Waited, c.HasWaited, c.Session = millis(field(v, "waited-ms")), !field(v, "waited-ms").IsNull(), field(v, "session").Int
	return c
}

// ClientOf returns the client whose strings get returns by the names of their fields.
func ClientOf(get func(field string) string) Client {
	return Client{
		Owner: get("owner"), Name: get("client-name"), Addr: get("client-addr"), Library: get("client-library"), Node: get("node"),
		User: get("user"), Origin: origin.FromFields(get),
	}
}

var redissonField = regexp.MustCompile(`^[0-9a-f-]{36}:([0-9]+)(:write)?$`)

// ThreadOf returns a remark with the thread that a member of Redisson's lock names, or "".
func ThreadOf(member string) string {
	if m := redissonField.FindStringSubmatch(member); m != nil {
		return " (thread #" + m[1] + " in a thread dump)"
	}
	return ""
}

// OnSeats reports whether the lock is that of Redlock clients.
func (l *Lock) OnSeats() bool { return l.Through == "seat ports" }

// NewestVote returns the highest token among the votes, which identifies a lock that has no grant on the seats. It is 0 for other locks.
func (l *Lock) NewestVote() (token int64) {
	if l.Token == 0 {
		for _, vote := range l.Votes {
			token = max(token, vote.Token)
		}
	}
	return token
}

// BreakToken returns the token that ties `redfence break` to the present holders. It returns 0 if there is none, or if members may have
// newer ones; that command then shows the holders and asks for confirmation.
func (l *Lock) BreakToken() int64 {
	if l.HasMembers() {
		return 0
	}
	return l.Token
}

// PatternContaining returns the pattern of LOCK.LIST for the names that contain a string.
func PatternContaining(s string) string { return "*" + PatternOf(s) + "*" }

var patternEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// PatternOf returns the pattern that matches only s.
func PatternOf(s string) string { return patternEscaper.Replace(s) }

// HasMembers reports whether the key has a type in which libraries store their holders.
func (l *Lock) HasMembers() bool { return l.Type == "hash" || l.Type == "zset" || l.Type == "set" }

// IsValue reports whether the key doesn't look like a lock: a list, a collection without a lease, or a string that is longer than any owner.
func (l *Lock) IsValue() bool {
	return l.Type != "lock" && (l.Type != "string" || !l.HasOwner) && (!l.HasMembers() || l.Left < 0)
}

// State returns the state of the name. l may be nil.
func (l *Lock) State() State {
	switch {
	case l == nil:
		return Free
	case l.Mode == ModeDelay:
		return Delayed
	case l.Type == "lock" && l.Holding > 0 && !slices.ContainsFunc(l.Holders, func(g Grant) bool { return !g.Reserved }):
		return Reserved
	case l.OnSeats() && l.Token == 0 && (l.IsValue() || !l.HasMembers() && !l.hasOwnerPerSeat()):
		return Undecided
	case l.IsValue():
		return Value
	}
	return Held
}

// hasOwnerPerSeat reports whether three or more seats all have different owners. Some libraries lock that way, while clients that split
// the votes release them at once. Values without a lease are rather counters.
func (l *Lock) hasOwnerPerSeat() bool {
	owners := map[string]bool{}
	for _, vote := range l.Votes {
		owners[vote.Owner] = true
	}
	return l.Left >= 0 && len(owners) >= 3 && len(owners) == len(l.Votes)
}

// field returns a field of a map, or null.
func field(v reply.Value, name string) reply.Value {
	for i := 0; i+1 < len(v.Elems); i += 2 {
		if v.Elems[i].Str == name {
			return v.Elems[i+1]
		}
	}
	return reply.Null
}

// millis converts milliseconds, of which there may be more than a Duration has.
func millis(v reply.Value) time.Duration {
	return time.Duration(min(v.Int, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}

func parseList[T any](list reply.Value, parse func(reply.Value) T) (items []T) {
	for _, v := range list.Elems {
		items = append(items, parse(v))
	}
	return items
}
