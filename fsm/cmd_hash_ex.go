package fsm

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that read or write fields of a hash together with their leases.

var hashExRows = []row{
	{run: runHGetEx, Spec: &Spec{
		Name: "hgetex", Arity: -5, Flags: Write | Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "8.0.0",
		Args:    "key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | PERSIST] FIELDS numfields field [field ...]",
		Summary: "Get the values of hash fields and optionally set their expiration",
	}},
	{run: runHSetEx, Spec: &Spec{
		Name: "hsetex", Arity: -6, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "8.0.0",
		Args: "key [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL] " +
			"FIELDS numfields field value [field value ...]",
		Summary: "Set hash fields to values and optionally set their expiration",
	}},
	{run: runHGetDel, Spec: &Spec{
		Name: "hgetdel", Arity: -5, Flags: Write | Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "8.0.0", Args: "key FIELDS numfields field [field ...]",
		Summary: "Get the values of hash fields and delete the fields",
	}},
}

var (
	errFieldCount     = reply.Err("ERR invalid number of fields")
	errExpireMissing  = reply.Err("ERR missing expire time")
	errFieldCondition = reply.Err("ERR Only one of FXX or FNX arguments can be specified")
)

// fieldOptions are the arguments of HGETEX and HSETEX, which can have any order.
type fieldOptions struct {
	fields   []string // of HSETEX with their values in turn
	timed    bool     // a lease until deadline was given
	kept     bool     // PERSIST or KEEPTTL was given
	deadline int64
	fnx, fxx bool
}

// fieldOptions reads the arguments behind the key. Each field has width of them; keep is PERSIST or KEEPTTL.
func (c *call) fieldOptions(width int, keep string) (o fieldOptions, bad reply.Value) {
	for i := 2; i < len(c.args); i++ {
		option := c.args[i]
		unit := expiryUnitOf(option)
		switch {
		case ascii.Is(option, "fields") && o.fields != nil:
			return o, errFieldsTwice
		case ascii.Is(option, "fields") && i+1 == len(c.args):
			return o, WrongArity(c.spec.Name)
		case ascii.Is(option, "fields"):
			if o.fields, i, bad = countedFields(c.args, i, width, errFieldCount); bad.IsError() {
				return o, bad
			}
			i--
		case (unit != noExpiry || ascii.Is(option, ascii.Lower(keep))) && (o.timed || o.kept):
			return o, reply.Err("ERR Only one of EX, PX, EXAT, PXAT or " + keep + " arguments can be specified")
		case ascii.Is(option, ascii.Lower(keep)):
			o.kept = true
		case unit != noExpiry && i+1 == len(c.args):
			return o, errExpireMissing
		case unit != noExpiry:
			i++
			o.timed = true
			if o.deadline, bad = c.fieldDeadline(unit, c.args[i]); bad.IsError() {
				return o, bad
			}
		case width == 2 && (ascii.Is(option, "fnx") || ascii.Is(option, "fxx")):
			if o.fnx || o.fxx {
				return o, errFieldCondition
			}
			o.fnx, o.fxx = ascii.Is(option, "fnx"), ascii.Is(option, "fxx")
		default:
			return o, command.ErrorLine(errUnknownArgument + command.Cut(option, len(option)))
		}
	}
	if o.fields == nil {
		return o, errFieldsMissing
	}
	return o, bad
}

func runHGetEx(c *call) reply.Value {
	seen, bad := found[*collection.Hash](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	o, bad := c.fieldOptions(1, "PERSIST")
	if bad.IsError() {
		return bad
	}
	values, own := make([]reply.Value, len(o.fields)), c.find(c.args[1])
	if own == nil || !o.timed && !o.kept {
		for i, name := range o.fields { // the leases of the other side's record are not this command's to change
			values[i] = c.field(seen, name)
		}
		return reply.List(values...)
	}
	h, extended, deleted := seen.Clone(), 0, 0
	for i, name := range o.fields {
		values[i] = c.field(h, name)
		end, exists := h.Deadline(name)
		switch {
		case !exists || o.kept && end == never:
		case o.kept:
			h.SetDeadline(name, never)
			extended++
		case c.expireField(h, name, o.deadline, &expireOptions{}) == fieldDeleted:
			deleted++
		default:
			extended++
		}
	}
	event := "hexpire"
	if o.kept {
		event = "hpersist"
	}
	if bad := c.keepFields(edit{c.args[1], own}, h, eventIf("hdel", deleted), eventIf(event, extended)); bad.IsError() {
		return bad
	}
	return reply.List(values...)
}

func runHGetDel(c *call) reply.Value {
	e, old, bad := editable[*collection.Hash](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	fields, bad := c.onlyFields()
	if bad.IsError() {
		return bad
	}
	h, deleted := old.Clone(), 0
	values := make([]reply.Value, len(fields))
	for i, name := range fields {
		values[i] = c.field(h, name)
		if h.Remove(name) {
			deleted++
		}
	}
	c.keepFields(e, h, eventIf("hdel", deleted))
	return reply.List(values...)
}

func runHSetEx(c *call) reply.Value {
	o, bad := c.fieldOptions(2, "KEEPTTL")
	if bad.IsError() {
		return bad
	}
	e, old, bad := editable[*collection.Hash](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	for i := 0; i < len(o.fields) && (o.fnx || o.fxx); i += 2 {
		c.Visit(1)
		if _, there := old.Get(o.fields[i]); there == o.fnx {
			return reply.Integer(0)
		}
	}
	deadline, past := int64(never), o.timed && o.deadline <= c.s.clock.now
	switch {
	case o.kept:
		deadline = lease.Keep
	case o.timed:
		deadline = o.deadline
	}
	h, in := old.Clone(), c.issuerFor(e)
	for i := 0; i < len(o.fields); i += 2 {
		if bad := c.setField(h, o.fields[i], o.fields[i+1], deadline, &in); bad.IsError() {
			return bad
		}
		if past {
			h.Remove(o.fields[i])
		}
	}
	event := ""
	if o.timed {
		event = "hexpire"
	}
	if past {
		event = "hdel"
	}
	if e.old == nil && h.Len() == 0 {
		c.hashPassed(e.key)
		return reply.Integer(1)
	}
	if bad := c.keep(e, hashKind, h, 'h', "hset", event); bad.IsError() {
		return bad
	}
	return reply.Integer(1)
}

// hashPassed tells of a hash whose fields have ended before they began. WATCH must notice it.
func (c *call) hashPassed(key string) {
	c.s.removedAt(c.db, key)
	c.event('n', "new", key)
	c.event('h', "hset", key)
	c.event('h', "hdel", key)
	c.event('g', "del", key)
}
