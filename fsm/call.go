package fsm

import (
	"strings"

	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// call is a command while it runs. The function of each command works with it.
type call struct {
	cost.Meter // its limit is KeysStepsMax, or less when the entry has no time for more: see State.stepsMax
	s          *State
	spec       *row
	args       []string // args[0] is the name in lower case
	db         *database
	client     *Client
	now        int64 // the running clock for what is shown (PTTL); s.clock.now decides what is gone
	wall       int64
	producer   *producer // of the batch; nil where no command may wait
	requestID  uint64    // see Command.RequestID
	waiter     *waiter   // waits once the command has succeeded, or nil
	// admitted: the memory limit was checked for the whole MULTI: see State.isFull.
	admitted   bool
	proxied    bool   // the command has a Tag
	timed      bool   // a script has called TIME
	outsideLog bool   // it is a Read, whose reply may differ between replicas
	grant      int64  // see Answer.Grant
	cost       int64  // see Answer.Cost
	hits       uint32 // see Answer.Hits
	misses     uint32
	shown      int         // holders and waiters shown so far
	shownBytes int         // bytes of names and owners shown so far
	refusal    reply.Value // the error with which the command must fail and be rolled back: see refusedByOther and refuse
	last       lookup
	conflict   string // the last key that NX has refused
	// SETNX and MSETNX made the keys whose fencing tokens are above wonAbove and up to won.
	wonAbove, won uint64
	data          datatype.Call // see datatypeCall; it is stored here to save an allocation
}

// newMeter returns a meter with the full limit of steps and the prices of the entry at hand.
func (s *State) newMeter() cost.Meter {
	return cost.Meter{StepsMax: KeysStepsMax, Full: s.has(rule.FullCosts)}
}

// reset makes c a new call at the state machine's time. It works in place, since copying a call takes a measurable part of a command's time.
func (c *call) reset(s *State, d *database, client *Client) {
	*c = call{}
	c.Meter, c.s, c.db, c.client, c.now, c.wall = s.newMeter(), s, d, client, s.clock.now, s.clock.wall
}

// lookup caches the record that a call looked up last, nil for none. The record may have passed its end. The cache is valid until a
// keyspace changes. A command looks up the same name several times, and among many names each search takes longer than all else.
type lookup struct {
	db      *database
	key     string
	changes uint64
	rec     *record
}

// stored returns the key's record in this keyspace, also if its lease has ended.
func (c *call) stored(key string) *record {
	f := &c.last
	if f.db != c.db || f.changes != c.s.changes || f.key != key {
		*f = lookup{c.db, key, c.s.changes, c.db.keys.Get(key)}
	}
	return f.rec
}

// findAny returns the record that the key has on either kind of port: for conditions that a record prevents (NX) and for reads (EXISTS,
// GET, PTTL, TYPE). See seats.go.
func (c *call) findAny(key string) *record {
	r := c.find(key)
	if r == nil {
		r = c.s.other(c.db, key)
		if r != nil && c.db.space == SharedSpace {
			c.Pass(c.ByRule(0, int(c.s.cluster.Seats)*int(c.s.cluster.Seats))) // each seat's value is compared with all
		}
	}
	switch {
	case !c.spec.Has(Read):
	case r != nil:
		c.hits++
	default:
		c.misses++
	}
	return r
}

// find returns the key's record in this keyspace: for conditions that require a record (XX, IFEQ, GT, LT), and for commands that read
// in order to write.
func (c *call) find(key string) *record {
	c.Spend(1)
	r := c.stored(key)
	if l := lockOf(r); l.holders != nil && !c.s.held(l) {
		c.Visit(c.ByRule(0, l.holders.Len())) // the delay that they leave depends on all of them
	}
	return c.s.live(r)
}

// set gives key a string value and a deadline. If the key has the same value already, it keeps its fencing token. Everything else is a new
// grant.
func (c *call) set(key, value string, deadline int64) {
	old := c.find(key)
	same := old != nil && old.kind == stringKind && old.str == value
	if deadline == lease.Keep && !(same && c.s.has(rule.SessionsLeft)) {
		deadline = never
		if old != nil {
			deadline = c.endOf(old)
		}
	}
	if same {
		c.renew(old, deadline)
		return
	}
	r := &record{kind: stringKind, deadline: deadline}
	r.key, r.str = ownTexts(key, value)
	c.put(r)
}

// ownTexts returns copies of a name and its value. Short ones share one allocation, since every garbage collection visits each. One stays
// in memory as long as the other is used (a RENAME keeps the value alone), so neither may be long.
func ownTexts(key, value string) (string, string) {
	if len(value) > joinedValueMax || len(key) > joinedNameMax {
		return strings.Clone(key), strings.Clone(value)
	}
	var both strings.Builder
	both.Grow(len(key) + len(value))
	both.WriteString(key)
	both.WriteString(value)
	return both.String()[:len(key)], both.String()[len(key):]
}

// put stores a record that is a new grant, and gives it a token, a version and the client. It requires that no other record or buffer
// shares rec's texts.
//
// Tokens only rise (promise 3), because every token is the next value of one counter, and every snapshot has that counter. Holders of
// shared locks, members of hashes and sorted sets, and session ids use the same counter. A string that is replaced by a different value
// is a new grant, and one whose lease is extended keeps its token. An expired key is gone before values are compared, so a takeover with
// the same value gets a new token.
func (c *call) put(rec *record) {
	known := c.stored(rec.key) // it may have passed its end, without an entry that has ended it
	old := c.s.live(known)
	if c.refusedByLock(old) || old == nil && c.refusedByOther(rec.key) {
		return
	}
	if rec.kind == stringKind {
		c.s.forgetRelease(c.db, rec.key, rec.str, plainHold)
	}
	c.s.tokens++
	c.s.version++
	rec.token, rec.version, rec.since = c.s.tokens, c.s.version, c.s.clock.now
	rec.client, rec.plain = c.grantee(old, rec), !c.s.script.comparesOwner()
	rec.grant = c.s.grantFor(c.db, rec)
	c.s.put(c.db, rec)
	if known != nil && old == nil && c.db.space == SharedSpace {
		c.s.observeExpiredRecord(c.db.num, known, known.token)
	}
	c.s.voteLost(c.db, known, ended(old == nil))
	c.s.grantEvent(c.db, rec)
	c.restoreVotes(old, rec)
}

// renew changes the deadline of a record and keeps the grant. A lock leaves its session: otherwise it would end with the session,
// although its client was just promised the new deadline.
func (c *call) renew(old *record, deadline int64) {
	if c.refusedByLock(old) {
		return
	}
	fresh := *old
	c.s.version++
	fresh.version, fresh.client = c.s.version, c.adopt(old.client)
	if deadline != lease.Keep {
		fresh.deadline = deadline
		if c.s.has(rule.SessionsLeft) {
			fresh.options = old.options.withoutSession()
		}
	}
	c.s.put(c.db, &fresh)
}

// drop removes a record of this keyspace.
func (c *call) drop(r *record) {
	if c.refusedByLock(r) {
		return
	}
	c.s.drop(c.db, r)
	n := len(c.s.events)
	c.s.endEvent(c.db, r, "release")
	if len(c.s.events) > n && c.isStranger(r) {
		c.s.events[n].By = c.sender()
	}
}

// sender returns the command's client as an event may keep it.
func (c *call) sender() *Client {
	if last := c.s.observer.sender; last == nil || *last != *c.client { // one command may delete many keys
		own := c.client.Clone()
		c.s.observer.sender = &own
	}
	return c.s.observer.sender
}

// refusedByLock reports whether a record is a lock that only LOCK commands and FLUSH may change: one that is shared, reserved or delayed.
// The command then fails and is rolled back.
func (c *call) refusedByLock(r *record) bool {
	if r == nil || r.kind != lockKind {
		return false
	}
	c.refuse(errWrongType)
	return true
}

// event tells the subscribers of this node that key has changed. class is the letter of notify-keyspace-events.
func (c *call) event(class byte, name, key string) {
	c.s.keyEvent(c.db, class, name, key)
	if c.s.KeyEvents {
		e := &c.s.events[len(c.s.events)-1]
		e.Owner, e.Node = c.client.Addr, c.client.Node
	}
}

// granted notes a lease of ttlMillis that was granted on the condition that the key was free: see Answer.Grant.
func (c *call) granted(ttlMillis int64) {
	if ttlMillis > never/1000 {
		return
	}
	if micros := ttlMillis * 1000; c.grant == 0 || micros < c.grant {
		c.grant = micros
	}
}

// refuse makes the whole command fail with an error and be rolled back. It returns the error.
func (c *call) refuse(why reply.Value) reply.Value {
	if !c.refusal.IsError() {
		c.refusal = why
	}
	return why
}

// remove removes a record of this side and tells subscribers.
func (c *call) remove(r *record) {
	c.drop(r)
	c.event('g', "del", r.key)
}

// in lets f work in another database, as MOVE and COPY do.
func (c *call) in(d *database, f func()) {
	home := c.db
	c.db = d
	f()
	c.db = home
}
