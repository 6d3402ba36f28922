package datatype

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that change a list by index or by value.

var listEditRows = []Row{
	{Run: editing(runLSET), Spec: &command.Spec{
		Name: "lset", Arity: 4, Flags: command.Write | command.DenyOOM, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key index element",
		Summary: "Set the value of an element in a list by its index",
	}},
	{Run: runLTRIM, Spec: &command.Spec{
		Name: "ltrim", Arity: 4, Flags: command.Write, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key start stop",
		Summary: "Trim a list to the specified range",
	}},
	{Run: runLREM, Spec: &command.Spec{
		Name: "lrem", Arity: 4, Flags: command.Write, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key count element",
		Summary: "Remove elements from a list",
	}},
	{Run: runLINSERT, Spec: &command.Spec{
		Name: "linsert", Arity: 5, Flags: command.Write | command.DenyOOM, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "2.2.0", Args: "key <BEFORE | AFTER> pivot element",
		Summary: "Insert an element before or after another element in a list",
	}},
}

func runLSET(c *Call, e edit, old *collection.List) reply.Value {
	if old == nil {
		return ErrNoKey
	}
	i, ok := number.ParseInt(c.Args[2])
	if !ok {
		return ErrNotInteger
	}
	if _, ok := old.At(i); !ok {
		return errIndexRange
	}
	if len(c.Args[3]) > ValueMax {
		return ErrValueTooLong
	}
	if i < 0 {
		i += int64(old.Len())
	}
	c.Grow(collection.ElementBytes + len(c.Args[3]))
	l := old.Clone()
	l.SetAt(int(i), c.Args[3])
	return errorOr(c.save(e, l, "lset"), reply.OK)
}

func runLTRIM(c *Call) reply.Value {
	first, last, bad := indexes(c.Args[2], c.Args[3])
	if bad.IsError() {
		return bad
	}
	e, old, bad := findForEdit[*collection.List](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	if old == nil {
		return reply.OK
	}
	from, to := indexRange(first, last, old.Len())
	if from >= to {
		c.save(e, collection.NewList(), "ltrim")
		return reply.OK
	}
	l := old.Clone()
	c.Visit(old.Len() - (to - from))
	l.RemoveAt(to, l.Len()-to)
	l.RemoveAt(0, from)
	c.save(e, l, "ltrim")
	return reply.OK
}

func runLREM(c *Call) reply.Value {
	count, ok := number.ParseInt(c.Args[2])
	if !ok {
		return ErrNotInteger
	}
	e, old, bad := findForEdit[*collection.List](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	if old == nil {
		return reply.Integer(0)
	}
	var found []int
	old.Each(count < 0, func(i int, text string) bool {
		if c.Equal(text, c.Args[3]) {
			found = append(found, i)
		}
		return !c.Exhausted() && (count == 0 || int64(len(found)) != max(count, -count))
	})
	if len(found) == 0 {
		return reply.Integer(0)
	}
	l := old.Clone()
	for k := range found {
		at := found[k] // from the tail on, so that a removal shifts no later index
		if count >= 0 {
			at = found[len(found)-1-k]
		}
		l.RemoveAt(at, 1)
	}
	c.save(e, l, "lrem")
	return reply.Integer(int64(len(found)))
}

func runLINSERT(c *Call) reply.Value {
	after := ascii.Is(c.Args[2], "after")
	if !after && !ascii.Is(c.Args[2], "before") {
		return ErrSyntax
	}
	e, old, bad := findForEdit[*collection.List](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	if old == nil {
		return reply.Integer(0)
	}
	if len(c.Args[4]) > ValueMax {
		return ErrValueTooLong
	}
	at := -1
	old.Each(false, func(i int, text string) bool {
		if c.Equal(text, c.Args[3]) {
			at = i
		}
		return at < 0 && !c.Exhausted()
	})
	if at < 0 {
		return reply.Integer(-1)
	}
	if after {
		at++
	}
	c.Visit(2 * min(at, old.Len()-at))
	c.Grow(collection.ElementBytes*(1+min(at, old.Len()-at)) + len(c.Args[4]))
	l := old.Clone()
	l.InsertAt(at, c.Args[4])
	return errorOr(c.save(e, l, "linsert"), reply.Integer(int64(l.Len())))
}
