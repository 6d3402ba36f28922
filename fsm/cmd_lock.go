package fsm

import (
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that answer about a lock and its fencing token, whichever command made it.

var lockRows = []row{
	{run: runLockToken, Spec: &Spec{
		Name: "lock.token", Arity: -2, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "key [owner]",
		Summary: "Returns the fencing token of the owner: the value of a string, a field of a hash or a member of a sorted set; null if it doesn't hold key. Without an owner, for operators: the token of the key",
	}},
	{run: runLockCheck, Spec: &Spec{
		Name: "lock.check", Arity: 3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "key token",
		Summary: "Returns 1 if the grant with that fencing token still holds key, else 0",
	}},
}

// tokenOf returns the fencing token of the grant that r belongs to. On the shared port a record is a grant of its own. On the
// seats the majority has the grant, and without a majority there is none.
func (c *call) tokenOf(r *record, seats bool) (uint64, bool) {
	if !seats {
		return r.token, true
	}
	if c.s.votes(r, c.db.num) < c.s.majority() || r.grant == 0 {
		return 0, false
	}
	return r.grant, true
}

// grantOf returns the record that holds a name through either kind of port, whether it is of the seats, and the token of its grant;
// ok is false if there is no grant. Every port answers the same of a majority of seats. With an owner only its own grant counts.
func (c *call) grantOf(name string, owner *string) (r *record, seats bool, token uint64, ok bool) {
	r, seats = c.recordOf(name)
	if r == nil {
		return nil, false, 0, false
	}
	l := lockOf(r)
	if l.holders != nil {
		token, ok = c.holdersToken(l, owner)
		return r, false, token, ok
	}
	if owner != nil {
		if _, holds := l.holder(*owner); !holds {
			return r, seats, 0, false
		}
	}
	token, ok = c.tokenOf(r, seats)
	return r, seats, token, ok
}

// holdersToken returns the token of one holder of a shared lock, or the highest of all. There is none in a delay.
func (c *call) holdersToken(l lock, owner *string) (uint64, bool) {
	if owner == nil {
		token, _, held := l.holders.byToken.Max()
		return token, held
	}
	x, ok := c.s.holder(l, *owner)
	if !ok || x.reserved {
		return 0, false
	}
	return x.token, true
}

// recordOf returns the record of a name on the shared port, else the one with a majority of seats, else that of this seat or of the
// lowest seat that has one.
func (c *call) recordOf(name string) (r *record, seats bool) {
	shared := c.s.db(SharedSpace, c.db.num)
	r = c.s.get(shared, name)
	if r != nil {
		return r, false
	}
	r = c.s.other(shared, name)
	if own := c.find(name); r != nil && own != nil && c.s.votes(r, c.db.num) < c.s.majority() {
		r = own
	}
	return r, true
}

func runLockToken(c *call) reply.Value {
	if len(c.args) > 3 {
		return WrongArity(c.spec.Name)
	}
	var owner *string
	if len(c.args) == 3 {
		owner = &c.args[2]
	}
	r, _, token, ok := c.grantOf(c.args[1], owner)
	if !ok && r != nil && owner != nil && c.s.has(rule.MembersFenced) {
		token, ok = c.memberToken(c.ballotOf(c.args[1]), *owner)
	}
	if !ok {
		return reply.Null
	}
	return reply.Integer(int64(token))
}

// runLockCheck looks at both kinds of port: a resource need not know through which one its caller got the lock.
func runLockCheck(c *call) reply.Value {
	n, ok := ParseInt(c.args[2])
	if !ok || n < 0 {
		return errNotInteger
	}
	r, _, token, held := c.grantOf(c.args[1], nil)
	if l := lockOf(r); l.holders != nil {
		x, ok := l.holders.byToken.Get(uint64(n))
		return reply.Truth(ok && c.s.endOfHolder(x) > c.s.clock.now)
	}
	if r != nil && !(held && isString(r)) && c.s.has(rule.MembersFenced) {
		// The key's own token is that of its first members, and ends with them.
		if b := c.ballotOf(c.args[1]); len(b.records) > 0 {
			return reply.Truth(c.hasMemberWith(b, uint64(n)))
		}
	}
	return reply.Truth(held && token == uint64(n))
}
