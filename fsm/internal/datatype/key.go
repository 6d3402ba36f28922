package datatype

import (
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that describe a key of any type.

var keyRows = []Row{
	{Run: runExists, Spec: &command.Spec{
		Name: "exists", Arity: -2, Flags: command.Read | command.Fast, First: 1, Last: -1, Step: 1,
		Group: "generic", Since: "1.0.0", Args: "key [key ...]", Summary: "Determine if a key exists",
	}},
	{Run: runExists, Spec: &command.Spec{
		Name: "touch", Arity: -2, Flags: command.Read | command.Fast, First: 1, Last: -1, Step: 1,
		Group: "generic", Since: "3.2.1", Args: "key [key ...]", Summary: "Count the keys that exist: access times are not kept",
	}},
	{Run: runType, Spec: &command.Spec{
		Name: "type", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "1.0.0", Args: "key", Summary: "Determine the type stored at key",
	}},
	{Run: runObject, Spec: &command.Spec{
		Name: "object", Arity: -2, Group: "generic", Since: "2.2.3", Args: "subcommand key",
		Summary: "A container for object introspection commands",
	}},
	{Run: runObjectEncoding, Spec: &command.Spec{
		Name: "object|encoding", Arity: 3, Flags: command.Read, First: 2, Last: 2, Step: 1,
		Group: "generic", Since: "2.2.3", Args: "key", Summary: "How Redis would store the value",
	}},
	{Run: ifExists(reply.Integer(1)), Spec: &command.Spec{
		Name: "object|refcount", Arity: 3, Flags: command.Read, First: 2, Last: 2, Step: 1,
		Group: "generic", Since: "2.2.3", Args: "key", Summary: "1: values are not shared",
	}},
	{Run: ifExists(errNoFrequency), Spec: &command.Spec{
		Name: "object|freq", Arity: 3, Flags: command.Read, First: 2, Last: 2, Step: 1,
		Group: "generic", Since: "4.0.0", Args: "key", Summary: "Refused: access frequencies are not kept",
	}},
	{Run: ifExists(errNoIdleTime), Spec: &command.Spec{
		Name: "object|idletime", Arity: 3, Flags: command.Read, First: 2, Last: 2, Step: 1,
		Group: "generic", Since: "2.2.3", Args: "key", Summary: "Refused: access times are not kept",
	}},
	{Run: runObjectHelp, Spec: &command.Spec{
		Name: "object|help", Arity: 2, Flags: command.Read,
		Group: "generic", Since: "6.2.0", Summary: "Show helpful text about the different subcommands",
	}},
}

func runExists(c *Call) reply.Value {
	n := int64(0)
	for _, key := range c.Args[1:] {
		if exists(c.Keyspace.FindAny(key)) {
			n++
		}
	}
	return reply.Integer(n)
}

func runType(c *Call) reply.Value {
	v := c.Keyspace.FindAny(c.Args[1])
	if !exists(v) {
		return reply.Simple("none")
	}
	return reply.Simple(v.Kind().Name())
}

// embedMax is the longest string that Redis stores together with its object.
const embedMax = 44

func runObjectEncoding(c *Call) reply.Value {
	v := c.Keyspace.FindAny(c.Args[2])
	if !exists(v) {
		return reply.Null
	}
	if v.Kind() == Lock {
		return ErrWrongType
	}
	if v.Collection() != nil {
		return reply.String(encodingOf(v.Collection()))
	}
	_, integer := number.ParseInt(v.Text())
	switch {
	case integer:
		return reply.String("int")
	case len(v.Text()) <= embedMax:
		return reply.String("embstr")
	}
	return reply.String("raw")
}

var (
	errNoFrequency = reply.Err("ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.")
	errNoIdleTime  = reply.Err("ERR access times are not kept, idle time not tracked.")
)

// ifExists returns a subcommand of OBJECT that has the same reply for every key, and null for a missing one.
func ifExists(v reply.Value) func(*Call) reply.Value {
	return func(c *Call) reply.Value {
		if !exists(c.Keyspace.FindAny(c.Args[2])) {
			return reply.Null
		}
		return v
	}
}

// runObject is OBJECT without a subcommand, which the front end refuses before it enters the log.
func runObject(c *Call) reply.Value { return command.WrongArity(c.Name) }

const objectHelp = `OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
ENCODING <key>
    Return the kind of internal representation used in order to store the value
    associated with a <key>.
FREQ <key>
    Return the access frequency index of the <key>. The returned integer is
    proportional to the logarithm of the recent access frequency of the key.
IDLETIME <key>
    Return the idle time of the <key>, that is the approximated number of
    seconds elapsed since the last access to the key.
REFCOUNT <key>
    Return the number of references of the value associated with the specified
    <key>.
HELP
    Prints this help.`

func runObjectHelp(*Call) reply.Value { return command.Help(objectHelp) }

// Redis 7.0's default limits for its small encodings: the number of elements, and the length of each.
const (
	listpackHashMax = 512
	listpackZSetMax = 128
	listpackTextMax = 64
	intsetMax       = 512
)

// encodingOf returns how Redis would store a collection. It visits no more elements than a small value has. Redis never returns to a
// smaller encoding, so it may show a larger one for a value that has shrunk.
func encodingOf(o collection.Collection) string {
	switch o := o.(type) {
	case *collection.List:
		return "quicklist"
	case *collection.Set:
		if o.OnlyIntegers() && o.Len() <= intsetMax {
			return "intset"
		}
		return "hashtable"
	case *collection.Hash:
		small := o.Len() <= listpackHashMax
		if small {
			o.Each(func(name, value string) bool {
				small = len(name) <= listpackTextMax && len(value) <= listpackTextMax
				return small
			})
		}
		if small && o.Leased() > 0 {
			return "listpackex"
		}
		if small {
			return "listpack"
		}
		return "hashtable"
	case *collection.SortedSet:
		if o.Len() <= listpackZSetMax {
			small := true
			o.Each(func(m collection.Member) bool {
				small = len(m.Name) <= listpackTextMax
				return small
			})
			if small {
				return "listpack"
			}
		}
	}
	return "skiplist"
}
