package datatype

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that push to lists, pop from them and move elements between them.

var listRows = []Row{
	{Run: runLPUSH, Spec: &command.Spec{
		Name: "lpush", Arity: -3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key element [element ...]",
		Summary: "Prepend one or multiple elements to a list",
	}},
	{Run: runRPUSH, Spec: &command.Spec{
		Name: "rpush", Arity: -3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key element [element ...]",
		Summary: "Append one or multiple elements to a list",
	}},
	{Run: runLPUSHX, Spec: &command.Spec{
		Name: "lpushx", Arity: -3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "2.2.0", Args: "key element [element ...]",
		Summary: "Prepend an element to a list, only if the list exists",
	}},
	{Run: runRPUSHX, Spec: &command.Spec{
		Name: "rpushx", Arity: -3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "2.2.0", Args: "key element [element ...]",
		Summary: "Append an element to a list, only if the list exists",
	}},
	{Run: with((*Call).pop, left), Spec: &command.Spec{
		Name: "lpop", Arity: -2, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key [count]",
		Summary: "Remove and get the first elements in a list",
	}},
	{Run: with((*Call).pop, right), Spec: &command.Spec{
		Name: "rpop", Arity: -2, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key [count]",
		Summary: "Remove and get the last elements in a list",
	}},
	{Want: wantPop(left), Spec: &command.Spec{
		Name: "blpop", Arity: -3, Flags: command.Write | command.NoScript | command.Blocking, First: 1, Last: -2, Step: 1,
		Group: "list", Since: "2.0.0", Args: "key [key ...] timeout",
		Summary: "Remove and get the first element in a list, or block until one is available",
	}},
	{Want: wantPop(right), Spec: &command.Spec{
		Name: "brpop", Arity: -3, Flags: command.Write | command.NoScript | command.Blocking, First: 1, Last: -2, Step: 1,
		Group: "list", Since: "2.0.0", Args: "key [key ...] timeout",
		Summary: "Remove and get the last element in a list, or block until one is available",
	}},
	{Run: listPop.run, Spec: &command.Spec{
		Name: "lmpop", Arity: -4, Flags: command.Write | command.MovableKeys,
		Group: "list", Since: "7.0.0", Args: "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
		Summary: "Pop elements from a list",
	}},
	{Want: listPop.want, Spec: &command.Spec{
		Name: "blmpop", Arity: -5, Flags: command.Write | command.Blocking | command.MovableKeys,
		Group: "list", Since: "7.0.0", Args: "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
		Summary: "Pop elements from a list, or block until one is available",
	}},
	{Run: runRPOPLPUSH, Spec: &command.Spec{
		Name: "rpoplpush", Arity: 3, Flags: command.Write | command.DenyOOM, First: 1, Last: 2, Step: 1,
		Group: "list", Since: "1.2.0", Args: "source destination",
		Summary: "Remove the last element in a list, prepend it to another list and return it",
	}},
	{Run: runLMOVE, Spec: &command.Spec{
		Name: "lmove", Arity: 5, Flags: command.Write | command.DenyOOM, First: 1, Last: 2, Step: 1,
		Group: "list", Since: "6.2.0", Args: "source destination <LEFT | RIGHT> <LEFT | RIGHT>",
		Summary: "Pop an element from a list, push it to another list and return it",
	}},
	{Want: wantPopPush, Spec: &command.Spec{
		Name: "brpoplpush", Arity: 4, Flags: command.Write | command.DenyOOM | command.NoScript | command.Blocking, First: 1, Last: 2, Step: 1,
		Group: "list", Since: "2.2.0", Args: "source destination timeout",
		Summary: "Pop an element from a list, push it to another list and return it; or block until one is available",
	}},
	{Want: wantMove, Spec: &command.Spec{
		Name: "blmove", Arity: 6, Flags: command.Write | command.DenyOOM | command.NoScript | command.Blocking, First: 1, Last: 2, Step: 1,
		Group: "list", Since: "6.2.0", Args: "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
		Summary: "Pop an element from a list, push it to another list and return it; or block until one is available",
	}},
}

// end is one end of a list.
type end bool

const (
	right end = false
	left  end = true
)

// parseEnds parses the LEFT or RIGHT of the source and of the destination of LMOVE and BLMOVE.
func parseEnds(args []string) (from, to end, bad reply.Value) {
	for _, word := range args[3:5] {
		if !ascii.Is(word, "left") && !ascii.Is(word, "right") {
			return from, to, ErrSyntax
		}
	}
	return end(ascii.Is(args[3], "left")), end(ascii.Is(args[4], "left")), bad
}

func (e end) pushed() string {
	if e == left {
		return "lpush"
	}
	return "rpush"
}

func (e end) popped() string {
	if e == left {
		return "lpop"
	}
	return "rpop"
}

func runLPUSH(c *Call) reply.Value  { return c.push(left, false) }
func runRPUSH(c *Call) reply.Value  { return c.push(right, false) }
func runLPUSHX(c *Call) reply.Value { return c.push(left, true) }
func runRPUSHX(c *Call) reply.Value { return c.push(right, true) }

func (c *Call) push(at end, mustExist bool) reply.Value {
	e, old, bad := findForEdit[*collection.List](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	if old == nil && mustExist {
		return reply.Integer(0)
	}
	l := old.Clone()
	for _, text := range c.Args[2:] {
		if bad := c.pushElement(l, text, at); bad.IsError() {
			return bad
		}
	}
	return errorOr(c.save(e, l, at.pushed()), reply.Integer(int64(l.Len())))
}

// pushElement pushes to a clone and charges for it.
func (c *Call) pushElement(l *collection.List, text string, at end) reply.Value {
	if len(text) > ValueMax {
		return ErrValueTooLong
	}
	c.Visit(1)
	c.Grow(collection.ElementBytes + len(text))
	l.Push(text, bool(at))
	return reply.Value{}
}

func (c *Call) pop(at end) reply.Value {
	if len(c.Args) > 3 {
		return command.WrongArity(c.Name)
	}
	count, counted, bad := c.optionalCount()
	if bad.IsError() {
		return bad
	}
	e, old, bad := findForEdit[*collection.List](c, c.Args[1])
	switch {
	case bad.IsError():
		return bad
	case old == nil && counted:
		return reply.NullArray
	case old == nil:
		return reply.Null
	case count == 0:
		return reply.List()
	}
	elems := c.popFrom(e, old, at, count)
	if counted {
		return reply.List(elems...)
	}
	return elems[0]
}

// popFrom pops up to count elements from a key's list.
func (c *Call) popFrom(e edit, old *collection.List, at end, count int64) []reply.Value {
	l := old.Clone()
	elems := make([]reply.Value, min(count, int64(l.Len())))
	for i := range elems {
		elems[i] = c.element(l.Pop(bool(at)))
	}
	c.save(e, l, at.popped())
	return elems
}

// wantPop returns the Want of BLPOP or BRPOP.
func wantPop(at end) func([]string) (Want, reply.Value) {
	return func(args []string) (Want, reply.Value) {
		last := len(args) - 1
		return wantFirst(args[1:last], args[last], func(c *Call, e edit, old *collection.List) reply.Value {
			return reply.List(reply.String(e.key), c.popFrom(e, old, at, 1)[0])
		})
	}
}

var listPop = multiPopper[*collection.List]{"right", "left", popElements}

func popElements(c *Call, e edit, old *collection.List, head bool, count int64) reply.Value {
	return reply.List(c.popFrom(e, old, end(head), count)...)
}

func runRPOPLPUSH(c *Call) reply.Value { return c.moveBetween(right, left) }

func runLMOVE(c *Call) reply.Value {
	from, to, bad := parseEnds(c.Args)
	if bad.IsError() {
		return bad
	}
	return c.moveBetween(from, to)
}

func wantPopPush(args []string) (Want, reply.Value) { return wantMoveBetween(args, right, left) }

func wantMove(args []string) (Want, reply.Value) {
	from, to, bad := parseEnds(args)
	if bad.IsError() {
		return Want{}, bad
	}
	return wantMoveBetween(args, from, to)
}

func wantMoveBetween(args []string, from, to end) (Want, reply.Value) {
	_, bad := ParseTimeout(args[len(args)-1])
	return Want{Keys: args[1:2], Kind: List, Take: func(c *Call, _ string) reply.Value { return c.moveBetween(from, to) }}, bad
}

// moveBetween pops from the first key's list and pushes to the second's, which
// may be the same.
func (c *Call) moveBetween(from, to end) reply.Value {
	e, old, bad := findForEdit[*collection.List](c, c.Args[1])
	if bad.IsError() || old == nil {
		return bad
	}
	if c.Args[1] == c.Args[2] {
		l := old.Clone()
		text := l.Pop(bool(from))
		l.PushOwned(text, bool(to))
		c.save(e, l, to.pushed())
		c.Keyspace.Notify('l', from.popped(), e.key)
		return c.element(text)
	}
	target, oldTarget, bad := findForEdit[*collection.List](c, c.Args[2])
	if bad.IsError() {
		return bad
	}
	l, t := old.Clone(), oldTarget.Clone()
	text := l.Pop(bool(from))
	c.Visit(1)
	c.Grow(collection.ElementBytes)
	t.PushOwned(text, bool(to))
	if bad := c.save(target, t, to.pushed()); bad.IsError() {
		return bad
	}
	c.save(e, l, from.popped())
	return c.element(text)
}
