package datatype

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that read or write fields of a hash together with their leases.

var hashExRows = []Row{
	{Run: reading(runHGetEx), Spec: &command.Spec{
		Name: "hgetex", Arity: -5, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "8.0.0",
		Args:    "key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | PERSIST] FIELDS numfields field [field ...]",
		Summary: "Get the values of hash fields and optionally set their expiration",
	}},
	{Run: runHSetEx, Spec: &command.Spec{
		Name: "hsetex", Arity: -6, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "8.0.0",
		Args: "key [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL] " +
			"FIELDS numfields field value [field value ...]",
		Summary: "Set hash fields to values and optionally set their expiration",
	}},
	{Run: editing(runHGetDel), Spec: &command.Spec{
		Name: "hgetdel", Arity: -5, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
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

// fieldOptions parses the arguments after the key. Each field has width of them; keep is PERSIST or KEEPTTL.
func (c *Call) fieldOptions(width int, keep string) (o fieldOptions, bad reply.Value) {
	for i := 2; i < len(c.Args); i++ {
		option := c.Args[i]
		unit := expiryUnitOf(option)
		switch {
		case ascii.Is(option, "fields") && o.fields != nil:
			return o, errFieldsTwice
		case ascii.Is(option, "fields") && i+1 == len(c.Args):
			return o, command.WrongArity(c.Name)
		case ascii.Is(option, "fields"):
			o.fields, i, bad = countedFields(c.Args, i, width, errFieldCount)
			if bad.IsError() {
				return o, bad
			}
			i--
		case (unit != noExpiry || ascii.Is(option, ascii.Lower(keep))) && (o.timed || o.kept):
			return o, reply.Err("ERR Only one of EX, PX, EXAT, PXAT or " + keep + " arguments can be specified")
		case ascii.Is(option, ascii.Lower(keep)):
			o.kept = true
		case unit != noExpiry && i+1 == len(c.Args):
			return o, errExpireMissing
		case unit != noExpiry:
			i++
			o.timed = true
			o.deadline, bad = c.fieldDeadline(unit, c.Args[i])
			if bad.IsError() {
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

func runHGetEx(c *Call, seen *collection.Hash) reply.Value {
	o, bad := c.fieldOptions(1, "PERSIST")
	if bad.IsError() {
		return bad
	}
	values, local := make([]reply.Value, len(o.fields)), c.Keyspace.Find(c.Args[1])
	if !exists(local) || !o.timed && !o.kept {
		for i, name := range o.fields { // the leases of a key on the other kind of port are not this command's to change
			values[i] = c.field(seen, name)
		}
		return reply.List(values...)
	}
	h, extended, deleted := seen.Clone(), 0, 0
	for i, name := range o.fields {
		values[i] = c.field(h, name)
		end, found := h.Deadline(name)
		switch {
		case !found || o.kept && end == lease.Never:
		case o.kept:
			h.SetDeadline(name, lease.Never)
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
	return errorOr(c.saveFields(edit{key: c.Args[1], old: local}, h, eventIf("hdel", deleted), eventIf(event, extended)), reply.List(values...))
}

func runHGetDel(c *Call, e edit, old *collection.Hash) reply.Value {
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
	c.saveFields(e, h, eventIf("hdel", deleted))
	return reply.List(values...)
}

func runHSetEx(c *Call) reply.Value {
	o, bad := c.fieldOptions(2, "KEEPTTL")
	if bad.IsError() {
		return bad
	}
	e, old, bad := findForEdit[*collection.Hash](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	for i := 0; i < len(o.fields) && (o.fnx || o.fxx); i += 2 {
		c.Visit(1)
		if _, found := old.Get(o.fields[i]); found == o.fnx {
			return reply.Integer(0)
		}
	}
	deadline, past := int64(lease.Never), o.timed && o.deadline <= c.Applied
	switch {
	case o.kept:
		deadline = lease.Keep
	case o.timed:
		deadline = o.deadline
	}
	h := old.Clone()
	for i := 0; i < len(o.fields); i += 2 {
		if bad := c.setField(h, o.fields[i], o.fields[i+1], deadline, e.issuer); bad.IsError() {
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
	return errorOr(c.save(e, h, "hset", event), reply.Integer(1))
}
