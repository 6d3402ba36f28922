package fsm

import (
	"math"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that look at all keys of a database. They cover this side's records
// in the order of their keys.

var walkRows = []row{
	{run: runKeys, Spec: &Spec{
		Name: "keys", Arity: 2, Flags: Read | Walks,
		Group: "generic", Since: "1.0.0", Args: "pattern", Summary: "Find all keys matching the given pattern",
	}},
	{run: runScan, Spec: &Spec{
		Name: "scan", Arity: -2, Flags: Read | Walks,
		Group: "generic", Since: "2.8.0", Args: "cursor [MATCH pattern] [COUNT count] [TYPE type]", Summary: "Incrementally iterate the keys space",
	}},
	{run: runRandomKey, Spec: &Spec{
		// Not Read, though it changes nothing: what it draws comes with an entry.
		Name: "randomkey", Arity: 1,
		Group: "generic", Since: "1.0.0", Summary: "Return a random key from the keyspace",
	}},
	{run: runDBSize, Spec: &Spec{
		Name: "dbsize", Arity: 1, Flags: Read | Fast,
		Group: "server", Since: "1.0.0", Summary: "Return the number of keys in the selected database",
	}},
	{run: runFlushDB, Spec: &Spec{
		Name: "flushdb", Arity: -1, Flags: Write,
		Group: "server", Since: "1.0.0", Args: "[ASYNC | SYNC]", Summary: "Remove all keys from the current database",
	}},
	{run: runFlushAll, Spec: &Spec{
		Name: "flushall", Arity: -1, Flags: Write,
		Group: "server", Since: "1.0.0", Args: "[ASYNC | SYNC]", Summary: "Remove all keys from all databases of this port: the shared port, or one seat",
	}},
}

func runKeys(c *call) reply.Value {
	_, keys, bad := c.scan(0, &datatype.ScanOptions{Pattern: c.args[1], Count: math.MaxInt64})
	if bad.IsError() {
		return bad
	}
	return reply.Strings(keys)
}

func runScan(c *call) reply.Value {
	cursor, ok := number.ParseCursor(c.args[1])
	if !ok {
		return errCursor
	}
	o, bad := datatype.ParseScan(c.args[2:], true)
	if bad.IsError() {
		return bad
	}
	next, keys, bad := c.scan(cursor, &o)
	if bad.IsError() {
		return bad
	}
	return reply.List(reply.String(strconv.FormatUint(next, 10)), reply.Strings(keys))
}

// cursorShift leaves 53 bits of a hash: some clients keep a cursor in a double.
const cursorShift = 11

// scan looks at count keys and those that share the last one's place. A cursor is
// the place of the next key among the hashes, so it holds on any node and through
// any change: a key that is there all the time is shown once.
func (c *call) scan(cursor uint64, o *datatype.ScanOptions) (next uint64, keys []string, bad reply.Value) {
	typed := o.Typed && (o.TypeName != "" || c.s.has(rule.TypesMatched))
	keys = []string{}
	seen, last := int64(0), uint64(0)
	c.db.keys.Each(cursor<<cursorShift, func(hash uint64, r *record) bool {
		place := hash >> cursorShift
		if seen >= o.Count && place != last {
			next = place
			return false
		}
		seen, last = seen+1, place
		if c.s.gone(r) || typed && o.TypeName != r.kind.Name() {
			c.Pass(1)
		} else if c.Match(o.Pattern, r.key) {
			c.Grow(cost.ReplyBytes)
			keys = append(keys, r.key)
		}
		return !c.Exhausted()
	})
	if c.OverLimit() {
		return 0, nil, errPatternCost
	}
	return next, keys, reply.Value{}
}

// randomTries is how often RANDOMKEY draws before it takes the next key that is there.
const randomTries = 100

func runRandomKey(c *call) reply.Value {
	n := c.db.keys.Len()
	if n == 0 {
		return reply.Null
	}
	at := 0
	for range randomTries {
		c.Pass(1)
		at = int(c.s.draw() % uint64(n))
		if r := c.db.keys.At(at); !c.s.gone(r) {
			return reply.String(r.key)
		}
	}
	for i := range n {
		c.Pass(1)
		if c.Exhausted() {
			break
		}
		if r := c.db.keys.At((at + i) % n); !c.s.gone(r) {
			return reply.String(r.key)
		}
	}
	return reply.Null
}

func runDBSize(c *call) reply.Value {
	n := c.db.keys.Len()
	// What is gone but waits to be ended (see ExpirePerEntry) doesn't count.
	c.s.deadlines.Scan(func(d due) bool {
		if d.deadline > c.s.clock.now || c.Exhausted() {
			return false
		}
		c.Pass(1)
		if uint16(d.rec.db) == c.db.order && c.s.gone(d.rec) {
			n--
		}
		return true
	})
	return reply.Integer(int64(n - c.endedBySession()))
}

// endedBySession counts the records of c.db whose session is past its end but was
// not ended yet, of those whose own lease is not.
func (c *call) endedBySession() int {
	ended, seen := 0, map[string]bool{} // a shared lock may be in each session, and gone scans its holders
	c.s.sessions.ends.Scan(func(x *session) bool {
		if x.deadline > c.s.clock.now || c.Exhausted() {
			return false
		}
		c.Pass(1 + x.locks)
		for _, l := range c.s.sessions.locksOf(x.id) {
			if l.db != c.db.order || seen[l.key] {
				continue
			}
			seen[l.key] = true
			if r := c.db.keys.Get(l.key); r != nil && r.dueAt() > c.s.clock.now && c.s.gone(r) {
				ended++
			}
		}
		return true
	})
	return ended
}

// flushArgs checks the arguments of a FLUSH: both ways to do it are one here.
func (c *call) flushArgs() bool {
	return len(c.args) == 1 || len(c.args) == 2 && (ascii.Is(c.args[1], "async") || ascii.Is(c.args[1], "sync"))
}

func runFlushDB(c *call) reply.Value {
	if !c.flushArgs() {
		return errSyntax
	}
	c.flush()
	return reply.OK
}

func runFlushAll(c *call) reply.Value {
	if !c.flushArgs() {
		return errSyntax
	}
	for num := range uint8(Databases) {
		c.in(c.s.db(c.db.space, num), c.flush)
	}
	return reply.OK
}

// flush removes all records of c.db, without an event for each, as in Redis.
func (c *call) flush() {
	records := make([]*record, 0, c.db.keys.Len())
	c.db.keys.Each(0, func(_ uint64, r *record) bool {
		records = append(records, r)
		return true
	})
	c.forgetVotes(databasePrefix(c.db.order))
	c.Spend(c.ByRule(len(records), 0))
	for _, r := range records {
		c.Spend(c.ByRule(0, r.grants()))
		if c.OverBudget() {
			return // all of it will be undone
		}
		c.s.drop(c.db, r)
	}
	if len(records) > 0 {
		c.s.events = append(c.s.events, Event{
			Kind: LockChanged, Space: SharedSpace, DB: c.db.num, Name: "flush", By: c.sender(),
			Owner: sourceOf(c.client), Payload: describeClient(c.client), Node: strings.Clone(c.client.Node),
		})
	}
	if c.s.KeyEvents && len(records) > 0 {
		c.s.events = append(c.s.events, Event{Kind: Flushed, Space: c.db.space, DB: c.db.num})
	}
}
