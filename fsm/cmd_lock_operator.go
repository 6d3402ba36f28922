package fsm

import (
	"cmp"
	"strings"

	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands for clients that don't own the lock.

var operatorRows = []row{
	{run: runLockBreak, Spec: &Spec{
		Name: "lock.break", Arity: 2, Flags: Write | Admin, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "name",
		Summary: "For operators: takes a lock from its holders, on the shared port and on the seats, and ends its delay. Returns 1, or 0 if the lock was free",
	}},
	{run: runLockAsk, Spec: &Spec{
		Name: "lock.ask", Arity: 2, Flags: MayReplicate | Fast, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "name",
		Summary: "Tells the clients that watch a lock, such as its holder, that another client would like it. Returns 1, or 0 if the lock is free",
	}},
}

// runLockBreak frees a lock on both kinds of port. As after a release, no delay follows.
func runLockBreak(c *call) reply.Value {
	name, found := c.args[1], false
	e, broken := Event{Name: "break", By: c.sender()}, holder{}
	for space := range c.s.cluster.Seats + 1 {
		d := c.s.db(space, c.db.num)
		found = c.s.get(d, name) != nil || found
		c.forgetVotes(keyPrefix(d.order, name))
		r := d.keys.Get(name)
		if r == nil {
			continue
		}
		if c.s.has(rule.FullCosts) {
			c.Spend(r.grants())
			if c.OverBudget() {
				break // the whole script will be rolled back
			}
		}
		if lockOf(r).state == lockExclusive && (space == SharedSpace || r.grant != 0) {
			e.Holder, e.Held = &r.client.Client, c.s.clock.now-r.since
			broken = holder{client: r.client, token: cmp.Or(r.grant, r.token), since: r.since}
		}
		if h := lockOf(r).holders; h != nil {
			if _, newest, held := h.byToken.Max(); held {
				broken = *newest
			}
		}
		c.s.drop(d, r)
		c.s.keyEvent(d, 'g', "del", name)
	}
	if found {
		c.observeBreak(name, &broken)
		e.Key, e.Owner, e.Payload, e.Node = strings.Clone(name), sourceOf(c.client), describeClient(c.client), strings.Clone(c.client.Node)
		c.s.tellOf(c.s.db(SharedSpace, c.db.num), e)
	}
	return reply.Truth(found)
}

// runLockAsk tells subscribers that a client would like the lock. It changes nothing.
func runLockAsk(c *call) reply.Value {
	name := c.args[1]
	if c.nobodyHolds(name) {
		return reply.Integer(0)
	}
	c.s.tellOf(c.s.db(SharedSpace, c.db.num), Event{
		Name: "ask", Key: strings.Clone(name), Payload: describeClient(c.client), Node: strings.Clone(c.client.Node),
	})
	return reply.Integer(1)
}

// nobodyHolds reports whether a lock is free or delayed.
func (c *call) nobodyHolds(name string) bool {
	state := lockOf(c.findAny(name)).state
	return state == lockFree || state == lockDelayed
}
