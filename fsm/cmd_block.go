package fsm

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/reply"
)

// How commands wait until a list or a sorted set has an element. Their rows are in package datatype, and each says what it wants in one
// place (row.want), for when it arrives and for when it is served.

var unwaitRows = []row{
	{run: runUnwait, Spec: &Spec{
		Name: "_unwait", Arity: 2, Flags: NoScript | NoMulti, Group: "server", Since: "redfence", Args: "ticket",
		Summary: "Not for clients: ends a wait of the node that asks",
	}},
}

// runBlocking serves a blocking command at once, or makes it wait. In a MULTI or a script, where no command may wait, it returns null.
func runBlocking(c *call) reply.Value {
	w, bad := c.spec.want(c.args)
	if bad.IsError() {
		return bad
	}
	for _, key := range w.keys {
		c.Visit(1)
		r := c.find(key)
		switch {
		case r == nil && c.refusedByOther(key):
			return c.refusal
		case r == nil:
		case r.kind != w.kind:
			return errWrongType
		case c.mayWait() && c.s.waiters.queues[queueID{place{c.db.order, key}, w.kind}] != nil:
			// The value is for the commands that came before, which an entry had no room to serve.
		default:
			return w.take(c.datatypeCall(), key)
		}
	}
	switch {
	case c.mayWait():
		return c.waitFor(w)
	case c.spec.Name == "blmove" || c.spec.Name == "brpoplpush":
		return reply.Null
	}
	return reply.NullArray
}

// mayWait reports whether the command may wait: not in a MULTI or a script.
func (c *call) mayWait() bool { return c.requestID != 0 && c.producer != nil }

// runUnwait ends a wait of the batch's producer. It returns 1, or 0 if the command was served before.
func runUnwait(c *call) reply.Value {
	ticket, ok := ParseInt(c.args[1])
	if !ok || c.producer == nil {
		return errNotInteger
	}
	w, waits := c.producer.waiting.Get(uint64(ticket))
	if waits {
		c.s.unwait(w)
	}
	return reply.Truth(waits)
}

// Timeout returns the timeout of a blocking command in milliseconds, or 0 if it has none. The command must have passed Resolve and
// begun to wait.
func Timeout(args []string) int64 {
	at, name := len(args)-1, ascii.Lower(args[0])
	if name == "lock.acquire" || name == "lock.acquireall" {
		return lockWait(name, args)
	}
	if name == "blmpop" || name == "bzmpop" {
		at = 1
	}
	millis, _ := datatype.ParseTimeout(args[at])
	return millis
}
