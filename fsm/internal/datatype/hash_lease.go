package datatype

import (
	"math"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands for the leases of the fields of a hash.

var hashLeaseRows = []Row{
	{Run: with((*Call).hashExpire, inSeconds), Spec: &command.Spec{
		Name: "hexpire", Arity: -6, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "7.4.0", Args: "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
		Summary: "Set the time to live of hash fields in seconds",
	}},
	{Run: with((*Call).hashExpire, inMillis), Spec: &command.Spec{
		Name: "hpexpire", Arity: -6, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "7.4.0", Args: "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
		Summary: "Set the time to live of hash fields in milliseconds",
	}},
	{Run: with((*Call).hashExpire, atSeconds), Spec: &command.Spec{
		Name: "hexpireat", Arity: -6, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "7.4.0", Args: "key unix-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
		Summary: "Set the expiration of hash fields as a UNIX timestamp",
	}},
	{Run: with((*Call).hashExpire, atMillis), Spec: &command.Spec{
		Name: "hpexpireat", Arity: -6, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "7.4.0", Args: "key unix-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
		Summary: "Set the expiration of hash fields as a UNIX timestamp in milliseconds",
	}},
	{Run: with((*Call).hashTimeLeft, inSeconds), Spec: &command.Spec{
		Name: "httl", Arity: -5, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "7.4.0", Args: "key FIELDS numfields field [field ...]",
		Summary: "Get the time to live of hash fields in seconds",
	}},
	{Run: with((*Call).hashTimeLeft, inMillis), Spec: &command.Spec{
		Name: "hpttl", Arity: -5, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "7.4.0", Args: "key FIELDS numfields field [field ...]",
		Summary: "Get the time to live of hash fields in milliseconds",
	}},
	{Run: with((*Call).hashTimeLeft, atSeconds), Spec: &command.Spec{
		Name: "hexpiretime", Arity: -5, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "7.4.0", Args: "key FIELDS numfields field [field ...]",
		Summary: "Get the expiration of hash fields as a UNIX timestamp",
	}},
	{Run: with((*Call).hashTimeLeft, atMillis), Spec: &command.Spec{
		Name: "hpexpiretime", Arity: -5, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "7.4.0", Args: "key FIELDS numfields field [field ...]",
		Summary: "Get the expiration of hash fields as a UNIX timestamp in milliseconds",
	}},
	{Run: editing(runHPersist), Spec: &command.Spec{
		Name: "hpersist", Arity: -5, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.FieldsLeased, Text: command.UnknownInScript,
		Group: "hash", Since: "7.4.0", Args: "key FIELDS numfields field [field ...]",
		Summary: "Remove the expiration of hash fields",
	}},
}

var (
	errFieldsMissing  = reply.Err("ERR missing FIELDS argument")
	errFieldsTwice    = reply.Err("ERR FIELDS keyword specified multiple times")
	errFieldsShort    = reply.Err("ERR FIELDS requires at least numfields and one field argument")
	errFieldsPlace    = reply.Err("ERR Mandatory argument FIELDS is missing or not at the right position")
	errFieldsTooFew   = reply.Err("ERR wrong number of arguments")
	errFieldsNotEqual = reply.Err("ERR The `numfields` parameter must match the number of arguments")
	errFieldsPositive = reply.Err("ERR Number of fields must be a positive integer")
	errNumFields      = reply.Err("ERR Parameter `numFields` should be greater than 0")
	errSeveralFlags   = reply.Err("ERR Multiple condition flags specified")
	errNegativeExpire = reply.Err("ERR invalid expire time, must be >= 0")
)

// errUnknownArgument is the beginning of an error that repeats the argument.
const errUnknownArgument = "ERR unknown argument: "

// The replies of HEXPIRE and its relatives for a field.
const (
	fieldMissing   = -2
	fieldRefused   = 0 // by a condition
	fieldExtended  = 1
	fieldDeleted   = 2  // its deadline has passed
	fieldPermanent = -1 // has no lease
)

// countedFields returns the fields after a FIELDS at args[i], and the index after them. Each field has width arguments.
func countedFields(args []string, i, width int, wrong reply.Value) (fields []string, next int, bad reply.Value) {
	n, ok := number.ParseInt(args[i+1])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return nil, 0, wrong
	case n*int64(width) > int64(len(args)-i-2):
		return nil, 0, errFieldsTooFew
	}
	next = i + 2 + int(n)*width
	return args[i+2 : next], next, bad
}

// onlyFields parses the arguments of a command that takes only FIELDS after its key.
func (c *Call) onlyFields() (fields []string, bad reply.Value) {
	if !ascii.Is(c.Args[2], "fields") {
		return nil, errFieldsPlace
	}
	n, ok := number.ParseInt(c.Args[3])
	if !ok || n < 1 {
		return nil, errFieldsPositive
	}
	if n != int64(len(c.Args)-4) {
		return nil, errFieldsNotEqual
	}
	return c.Args[4:], bad
}

// fieldDeadline parses the time of a field's lease. A time in the past gives the present.
func (c *Call) fieldDeadline(unit expiryUnit, text string) (deadline int64, bad reply.Value) {
	n, ok := number.ParseInt(text)
	if !ok {
		return 0, ErrNotInteger
	}
	if n < 0 {
		return 0, errNegativeExpire
	}
	if unit.seconds() {
		if n > FieldLeaseMax/1000 {
			return 0, command.InvalidExpire(c.Name)
		}
		n *= 1000
	}
	if !unit.relative() && n <= FieldLeaseMax {
		return c.leaseUntil(n).Deadline, bad
	}
	if n > FieldLeaseMax-c.Wall/1000 {
		return 0, command.InvalidExpire(c.Name)
	}
	return c.leaseFor(n).Deadline, bad
}

// hashExpireArgs parses the arguments after the time of HEXPIRE: the condition and the fields, in any order.
func hashExpireArgs(args []string) (fields []string, o expireOptions, bad reply.Value) {
	for i := 0; i < len(args); i++ {
		switch word := ascii.Lower(args[i]); word {
		case "fields":
			if fields != nil {
				return nil, o, errFieldsTwice
			}
			if i >= len(args)-2 {
				return nil, o, errFieldsShort
			}
			fields, i, bad = countedFields(args, i, 1, errNumFields)
			if bad.IsError() {
				return nil, o, bad
			}
			i--
		case "nx", "xx", "gt", "lt":
			o.add(word)
		default:
			return nil, o, command.ErrorLine(errUnknownArgument + command.Cut(args[i], len(args[i])))
		}
	}
	if fields == nil {
		return nil, o, errFieldsMissing
	}
	if o.several() {
		return nil, o, errSeveralFlags
	}
	return fields, o, bad
}

// hashExpire runs HEXPIRE in one of its units.
func (c *Call) hashExpire(unit expiryUnit) reply.Value {
	e, old, bad := findForEdit[*collection.Hash](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	deadline, bad := c.fieldDeadline(unit, c.Args[2])
	if bad.IsError() {
		return bad
	}
	fields, o, bad := hashExpireArgs(c.Args[3:])
	if bad.IsError() {
		return bad
	}
	h := old.Clone()
	answers, extended, deleted := make([]reply.Value, len(fields)), 0, 0
	for i, name := range fields {
		answer := c.expireField(h, name, deadline, &o)
		switch answer {
		case fieldExtended:
			extended++
		case fieldDeleted:
			deleted++
		}
		answers[i] = reply.Integer(answer)
	}
	return errorOr(c.saveFields(e, h, eventIf("hdel", deleted), eventIf("hexpire", extended)), reply.List(answers...))
}

// expireField gives a field of a clone another deadline if o allows it, and returns HEXPIRE's reply for it.
func (c *Call) expireField(h *collection.Hash, name string, deadline int64, o *expireOptions) int64 {
	c.Visit(2)
	c.Grow(cost.ReplyBytes)
	end, found := h.Deadline(name)
	switch {
	case !found:
		return fieldMissing
	case !o.allows(end, deadline):
		return fieldRefused
	case deadline <= c.Applied:
		h.Remove(name)
		return fieldDeleted
	}
	h.SetDeadline(name, deadline)
	return fieldExtended
}

// eventIf returns the name of an event if it happened to any field, else "".
func eventIf(name string, fields int) string {
	if fields == 0 {
		return ""
	}
	return name
}

// saveFields saves a hash if one of the events happened.
func (c *Call) saveFields(e edit, h *collection.Hash, events ...string) reply.Value {
	for _, event := range events {
		if event != "" {
			return c.save(e, h, events...)
		}
	}
	return reply.Value{}
}

// hashTimeLeft runs HTTL or HEXPIRETIME in one of their units.
func (c *Call) hashTimeLeft(unit expiryUnit) reply.Value {
	h, bad := findAny[*collection.Hash](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	fields, bad := c.onlyFields()
	if bad.IsError() {
		return bad
	}
	answers := make([]reply.Value, len(fields))
	for i, name := range fields {
		c.Visit(1)
		c.Grow(cost.ReplyBytes)
		end, found := h.Deadline(name)
		switch {
		case !found:
			answers[i] = reply.Integer(fieldMissing)
		case end == lease.Never:
			answers[i] = reply.Integer(fieldPermanent)
		default:
			answers[i] = reply.Integer(c.fieldTime(unit, end))
		}
	}
	return reply.List(answers...)
}

// fieldTime returns the end of a field's lease in a unit. Unlike TTL, HTTL rounds seconds up.
func (c *Call) fieldTime(unit expiryUnit, deadline int64) int64 {
	millis := c.millisOf(unit, deadline)
	if unit.seconds() {
		return (millis + 999) / 1000
	}
	return millis
}

func runHPersist(c *Call, e edit, old *collection.Hash) reply.Value {
	fields, bad := c.onlyFields()
	if bad.IsError() {
		return bad
	}
	h := old.Clone()
	answers, persisted := make([]reply.Value, len(fields)), 0
	for i, name := range fields {
		c.Visit(2)
		c.Grow(cost.ReplyBytes)
		answer := int64(fieldExtended)
		switch end, found := h.Deadline(name); {
		case !found:
			answer = fieldMissing
		case end == lease.Never:
			answer = fieldPermanent
		default:
			h.SetDeadline(name, lease.Never)
			persisted++
		}
		answers[i] = reply.Integer(answer)
	}
	c.saveFields(e, h, eventIf("hpersist", persisted))
	return reply.List(answers...)
}
