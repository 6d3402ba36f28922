package fsm

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that wait until a list or a sorted set has something. Each says what
// it wants in one place (Spec.want), for when it arrives and for when it is served.

var (
	errTimeoutFloat    = reply.Err("ERR timeout is not a float or out of range")
	errTimeoutNegative = reply.Err("ERR timeout is negative")
)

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
			return w.take(c, key)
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

// Timeout is after how many milliseconds a blocking command ends that Resolve
// found right and that began to wait; 0 is never.
func Timeout(args []string) int64 {
	at, name := len(args)-1, ascii.Lower(args[0])
	if name == "lock.acquire" || name == "lock.acquireall" {
		return lockWait(name, args)
	}
	if name == "blmpop" || name == "bzmpop" {
		at = 1
	}
	millis, _ := parseTimeout(args[at])
	return millis
}

// parseTimeout reads seconds with a fraction; what begins a millisecond counts as
// one. A time that Redis's number of milliseconds can't hold comes out negative there.
func parseTimeout(text string) (millis int64, bad reply.Value) {
	f, ok := number.ParseLongDouble(text)
	if !ok {
		return 0, errTimeoutFloat
	}
	if millis, ok = number.CeilMillis(f); !ok {
		return 0, errTimeoutNegative
	}
	return millis, bad
}

// wantPop wants one text from an end of the first of several lists.
func wantPop(at end) func([]string) (want, reply.Value) {
	return func(args []string) (w want, bad reply.Value) {
		last := len(args) - 1
		if _, bad = parseTimeout(args[last]); bad.IsError() {
			return w, bad
		}
		return want{keys: args[1:last], kind: listKind, take: func(c *call, key string) reply.Value {
			e, old, bad := editable[*collection.List](c, key)
			if bad.IsError() {
				return bad
			}
			return reply.List(reply.String(key), c.popFrom(e, old, at, 1)[0])
		}}, bad
	}
}

// wantMultiPop wants what LMPOP would take.
func wantMultiPop(args []string) (w want, bad reply.Value) {
	p, bad := parseMultiPop(args, 2, "right", "left")
	if bad.IsError() {
		return w, bad
	}
	_, bad = parseTimeout(args[1])
	return want{keys: p.keys, kind: listKind, take: func(c *call, key string) reply.Value {
		e, old, bad := editable[*collection.List](c, key)
		if bad.IsError() {
			return bad
		}
		return reply.List(reply.String(key), reply.List(c.popFrom(e, old, end(p.second), p.count)...))
	}}, bad
}

// wantMove wants what LMOVE would take.
func wantMove(args []string) (w want, bad reply.Value) {
	from, bad := parseEnd(args[3])
	if bad.IsError() {
		return w, bad
	}
	to, bad := parseEnd(args[4])
	if bad.IsError() {
		return w, bad
	}
	return moveWanted(args, from, to)
}

func wantPopPush(args []string) (want, reply.Value) { return moveWanted(args, tail, head) }

func moveWanted(args []string, from, to end) (want, reply.Value) {
	_, bad := parseTimeout(args[len(args)-1])
	return want{keys: args[1:2], kind: listKind, take: func(c *call, _ string) reply.Value {
		return c.moveBetween(from, to)
	}}, bad
}

// wantScored wants one member from an end of the first of several sorted sets.
func wantScored(highest bool) func([]string) (want, reply.Value) {
	return func(args []string) (w want, bad reply.Value) {
		last := len(args) - 1
		if _, bad = parseTimeout(args[last]); bad.IsError() {
			return w, bad
		}
		return want{keys: args[1:last], kind: zsetKind, take: func(c *call, key string) reply.Value {
			e, old, bad := editable[*collection.SortedSet](c, key)
			if bad.IsError() {
				return bad
			}
			popped := c.scored(c.zpopFrom(e, old, highest, 1))
			return reply.List(append([]reply.Value{reply.String(key)}, popped...)...)
		}}, bad
	}
}

// wantMultiScored wants what ZMPOP would take.
func wantMultiScored(args []string) (w want, bad reply.Value) {
	p, bad := parseMultiPop(args, 2, "min", "max")
	if bad.IsError() {
		return w, bad
	}
	_, bad = parseTimeout(args[1])
	return want{keys: p.keys, kind: zsetKind, take: func(c *call, key string) reply.Value {
		e, old, bad := editable[*collection.SortedSet](c, key)
		if bad.IsError() {
			return bad
		}
		return reply.List(reply.String(key), c.couples(c.zpopFrom(e, old, p.second, p.count)))
	}}, bad
}
