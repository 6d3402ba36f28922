package datatype

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that replace or delete one string.

var stringSetRows = []Row{
	{Run: runSet, Spec: &command.Spec{
		Name: "set", Arity: -3, Flags: command.Write | command.DenyOOM, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "1.0.0", Summary: "Set the string value of a key",
		Args: "key value [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL]",
	}},
	{Run: runSetNX, Spec: &command.Spec{
		Name: "setnx", Arity: 3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "1.0.0", Args: "key value", Summary: "Set the value of a key, only if the key does not exist",
	}},
	{Run: with((*Call).setFor, inSeconds), Spec: &command.Spec{
		Name: "setex", Arity: 4, Flags: command.Write | command.DenyOOM, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "2.0.0", Args: "key seconds value", Summary: "Set the value and expiration of a key",
	}},
	{Run: with((*Call).setFor, inMillis), Spec: &command.Spec{
		Name: "psetex", Arity: 4, Flags: command.Write | command.DenyOOM, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "2.6.0", Args: "key milliseconds value", Summary: "Set the value and expiration in milliseconds of a key",
	}},
	{Run: runGetSet, Spec: &command.Spec{
		Name: "getset", Arity: 3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "1.0.0", Args: "key value", Summary: "Set the string value of a key and return its old value",
	}},
	{Run: runGetDel, Spec: &command.Spec{
		Name: "getdel", Arity: 2, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "6.2.0", Args: "key", Summary: "Get the value of a key and delete the key",
	}},
	{Run: runGetEx, Spec: &command.Spec{
		Name: "getex", Arity: -2, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "6.2.0", Summary: "Get the value of a key and optionally set its expiration",
		Args: "key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | PERSIST]",
	}},
}

// setOptions are the options of SET and GETEX.
type setOptions struct {
	nx, xx, get, keepTTL, persist bool
	cond                          comparison
	unit                          expiryUnit
	expiry                        string
}

// parseSet parses the options of SET, and returns false for a syntax error. Like Valkey it takes one condition; Redis ignores some words
// after IFEQ.
func (c *Call) parseSet(o *setOptions, args []string) bool {
	for i := 0; i < len(args); i++ {
		opt := args[i]
		switch word := c.comparing(opt); {
		case ascii.Is(opt, "nx") && !o.xx && o.cond.word == "":
			o.nx = true
		case ascii.Is(opt, "xx") && !o.nx && o.cond.word == "":
			o.xx = true
		case word != "" && !o.nx && !o.xx && o.cond.word == "" && i+1 < len(args):
			i++
			o.cond = comparison{word, args[i]}
		case ascii.Is(opt, "get"):
			o.get = true
		case ascii.Is(opt, "keepttl") && o.unit == noExpiry:
			o.keepTTL = true
		default:
			if o.keepTTL || !o.parseExpiry(args, &i) {
				return false
			}
		}
	}
	return true
}

// parseGetEx parses the options of GETEX, and returns false for a syntax error.
func (o *setOptions) parseGetEx(args []string) bool {
	for i := 0; i < len(args); i++ {
		if ascii.Is(args[i], "persist") && o.unit == noExpiry {
			o.persist = true
		} else if o.persist || !o.parseExpiry(args, &i) {
			return false
		}
	}
	return true
}

// parseExpiry parses EX, PX, EXAT or PXAT at args[*i]. The same option may occur twice, as in Redis: the last one counts.
func (o *setOptions) parseExpiry(args []string, i *int) bool {
	unit := expiryUnitOf(args[*i])
	if unit == noExpiry || *i+1 >= len(args) || o.unit != noExpiry && o.unit != unit {
		return false
	}
	*i++
	o.unit, o.expiry = unit, args[*i]
	return true
}

func runSet(c *Call) reply.Value {
	key, value := c.Args[1], c.Args[2]
	var o setOptions
	if !c.parseSet(&o, c.Args[3:]) {
		return ErrSyntax
	}
	end, bad := c.parseExpiry(o.unit, o.expiry)
	if bad.IsError() {
		return bad
	}
	if bad := CheckSize(key, len(value)); bad.IsError() {
		return bad
	}
	done, refused := reply.OK, reply.Null
	if o.get {
		old := runGet(c)
		if old.IsError() {
			return old
		}
		done, refused = old, old
	}
	local := c.Keyspace.Find(key)
	if ok, bad := c.conditionHolds(&o, local); bad.IsError() {
		return bad
	} else if !ok {
		if !exists(local) && !o.nx && c.has(rule.ClearRefusals) {
			return reply.Null // GET found the value of the other kind of port, which is not renewed
		}
		return refused
	}
	if end.Deadline <= c.Applied {
		if o.nx && c.has(rule.ClearRefusals) {
			return errLeasePast // OK would say that the client holds the lock
		}
		c.storeExpired(key, exists(local))
		return done
	}
	if o.keepTTL {
		end = sameLease
	}
	c.store(key, value, end, o.nx, "set")
	if o.unit != noExpiry {
		c.Keyspace.Notify('g', "expire", key)
	}
	return done
}

// store stores a string whose length has been checked, and sends Redis's events for it. end and nx are as for Keyspace.SetString.
func (c *Call) store(key, value string, end Expiry, nx bool, event string) {
	existed := exists(c.Keyspace.Find(key))
	c.Copy(len(value))
	c.Keyspace.SetString(key, value, end, nx)
	if !existed {
		c.Keyspace.Notify('n', "new", key)
	}
	c.Keyspace.Notify('$', event, key)
}

// storeExpired is a SET whose deadline has passed already: it leaves no key.
func (c *Call) storeExpired(key string, existed bool) {
	c.Keyspace.Delete(key)
	if !existed {
		c.Keyspace.Notify('n', "new", key)
	}
	c.Keyspace.Notify('$', "set", key)
	c.Keyspace.Notify('g', "expire", key)
	c.Keyspace.Notify('x', "expired", key)
}

// conditionHolds reports whether SET's condition holds. NX looks at both kinds of port, all other conditions only at local, the value in
// this keyspace.
func (c *Call) conditionHolds(o *setOptions, local Value) (bool, reply.Value) {
	switch key := c.Args[1]; {
	case o.nx && exists(c.Keyspace.FindAny(key)):
		c.Keyspace.NoteConflict(key, c.Args[2])
		return false, reply.Value{}
	case o.nx:
		reserved := c.Keyspace.Reserved(key)
		if reserved && o.get && c.has(rule.ClearRefusals) {
			return false, errReserved // null would say that the client got the lock
		}
		return !reserved, reply.Value{}
	case o.xx:
		return exists(local), reply.Value{}
	case o.cond.word == "":
		return true, reply.Value{}
	case !exists(local):
		return o.cond.negated(), reply.Value{}
	case local.Kind() != String:
		return false, ErrWrongType
	}
	return c.meets(o.cond, local.Text())
}

// taken reports whether NX fails for a key: either kind of port has it, or it is reserved.
func (c *Call) taken(key string) bool {
	return exists(c.Keyspace.FindAny(key)) || c.Keyspace.Reserved(key)
}

func runSetNX(c *Call) reply.Value {
	key, value := c.Args[1], c.Args[2]
	if bad := CheckSize(key, len(value)); bad.IsError() {
		return bad
	}
	if c.taken(key) {
		c.Keyspace.NoteConflict(key, value)
		return reply.Integer(0)
	}
	c.store(key, value, noLease, true, "set")
	return reply.Integer(1)
}

func (c *Call) setFor(unit expiryUnit) reply.Value {
	key, value := c.Args[1], c.Args[3]
	end, bad := c.parseExpiry(unit, c.Args[2])
	if bad.IsError() {
		return bad
	}
	if bad := CheckSize(key, len(value)); bad.IsError() {
		return bad
	}
	c.store(key, value, end, false, "set")
	c.Keyspace.Notify('g', "expire", key)
	return reply.OK
}

func runGetSet(c *Call) reply.Value {
	key, value := c.Args[1], c.Args[2]
	if bad := CheckSize(key, len(value)); bad.IsError() {
		return bad
	}
	old, bad := c.findString(key)
	if bad.IsError() {
		return bad
	}
	c.store(key, value, noLease, false, "set")
	return stringOrNull(old)
}

func runGetDel(c *Call) reply.Value {
	old, bad := c.findString(c.Args[1])
	if bad.IsError() {
		return bad
	}
	if exists(old) {
		c.remove(c.Args[1])
	}
	return stringOrNull(old)
}

func runGetEx(c *Call) reply.Value {
	var o setOptions
	if !o.parseGetEx(c.Args[2:]) {
		return ErrSyntax
	}
	found, bad := c.findAnyString(c.Args[1])
	if bad.IsError() || !exists(found) {
		return bad // the zero Value is null
	}
	end, bad := c.parseExpiry(o.unit, o.expiry)
	if bad.IsError() {
		return bad
	}
	// The lease of a key on the other kind of port is not this command's to change.
	if exists(c.Keyspace.Find(c.Args[1])) && (o.persist || o.unit != noExpiry) {
		c.changeLease(c.Args[1], end)
	}
	return stringOrNull(found)
}
