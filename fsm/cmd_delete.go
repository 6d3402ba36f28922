package fsm

import (
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// The commands that delete keys. They also end the reservation of a lock, which package datatype can't.

var deleteRows = []row{
	{run: runDel, Spec: &Spec{
		Name: "del", Arity: -2, Flags: Write, First: 1, Last: -1, Step: 1,
		Group: "generic", Since: "1.0.0", Args: "key [key ...]", Summary: "Delete a key",
	}},
	{run: runDel, Spec: &Spec{
		Name: "unlink", Arity: -2, Flags: Write | Fast, First: 1, Last: -1, Step: 1,
		Group: "generic", Since: "4.0.0", Args: "key [key ...]", Summary: "Delete a key, as DEL does",
	}},
	{run: runDelEx, Spec: &Spec{
		Name: "delex", Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "8.4.0", Args: "key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]",
		Summary: "Delete a key, if asked only while it has a value or another one",
	}},
}

func runDel(c *call) reply.Value {
	n := int64(0)
	for _, key := range c.args[1:] {
		if r := c.find(key); r != nil {
			if c.handOverReserved(lockOf(r)) {
				n++
				continue
			}
			c.remove(r)
			n++
		}
	}
	return reply.Integer(n)
}

func runDelEx(c *call) reply.Value {
	if len(c.args) == 2 && c.s.has(rule.ValuesCompared) {
		return runDel(c)
	}
	return datatype.DeleteIf(c.datatypeCall())
}
