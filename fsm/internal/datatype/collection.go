package datatype

import (
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/reply"
)

// The common steps of the commands for hashes, lists, sets and sorted sets. A missing key is a nil collection.

// container is the type of a collection.
type container interface {
	collection.Collection
	*collection.Hash | *collection.List | *collection.Set | *collection.SortedSet
}

// collectionOf returns a value as a T, or the error for another type.
func collectionOf[T container](c *Call, value Value) (v T, bad reply.Value) {
	v, ok := value.Collection().(T)
	if !ok && exists(value) {
		return v, ErrWrongType
	}
	if h, ok := value.Collection().(*collection.Hash); ok {
		v = any(c.unexpired(h)).(T)
	}
	return v, bad
}

// trimStep is how many fields unexpired removes between two checks of the meter.
const trimStep = 1024

// unexpired returns a hash without its expired fields. Reads get a view: they may run concurrently, and a clone writes to the original.
func (c *Call) unexpired(h *collection.Hash) *collection.Hash {
	if h == nil || h.NextDeadline() > c.Applied {
		return h
	}
	if c.ReadOnly {
		return h.View(c.Applied)
	}
	seen := h.Clone()
	for !c.Exhausted() {
		n := seen.RemoveExpired(c.Applied, trimStep)
		c.Visit(2 * n)
		if n < trimStep {
			break
		}
	}
	return seen
}

// findAny returns the collection of a key on either kind of port, for a command that only reads.
func findAny[T container](c *Call, key string) (T, reply.Value) {
	return collectionOf[T](c, c.Keyspace.FindAny(key))
}

// reading returns a command that begins with findAny of its first argument.
func reading[T container](run func(*Call, T) reply.Value) func(*Call) reply.Value {
	return func(c *Call) reply.Value {
		v, bad := findAny[T](c, c.Args[1])
		if bad.IsError() {
			return bad
		}
		return run(c, v)
	}
}

// edit is a key whose elements a command is about to change.
type edit struct {
	key    string
	old    Value
	issuer collection.Issuer
}

// findForEdit returns the collection of a key in this keyspace. The command changes a clone and passes it to save.
func findForEdit[T container](c *Call, key string) (e edit, v T, bad reply.Value) {
	e.key = key
	e.old, e.issuer, bad = c.Keyspace.Edit(key)
	if !bad.IsError() {
		v, bad = collectionOf[T](c, e.old)
	}
	return e, v, bad
}

// editing returns a command that begins with findForEdit of its first argument.
func editing[T container](run func(*Call, edit, T) reply.Value) func(*Call) reply.Value {
	return func(c *Call) reply.Value {
		e, old, bad := findForEdit[T](c, c.Args[1])
		if bad.IsError() {
			return bad
		}
		return run(c, e, old)
	}
}

// eventClasses has the letter of notify-keyspace-events for each kind of collection.
var eventClasses = [...]byte{Hash: 'h', List: 'l', Set: 's', SortedSet: 'z'}

// save stores a changed collection and sends the events that are not "". An empty collection deletes the key.
func (c *Call) save(e edit, v collection.Collection, events ...string) reply.Value {
	if v.Len() > 0 {
		if bad := c.Keyspace.Update(e.key, v); bad.IsError() {
			return bad
		}
	}
	if !exists(e.old) {
		c.Keyspace.Notify('n', "new", e.key)
	} else if h, ok := e.old.Collection().(*collection.Hash); ok && h.NextDeadline() <= c.Applied {
		c.Keyspace.Notify('h', "hexpired", e.key) // v is without those fields
	}
	for _, event := range events {
		if event != "" {
			c.Keyspace.Notify(eventClasses[KindOf(v)], event, e.key)
		}
	}
	if v.Len() == 0 {
		c.remove(e.key)
	}
	return reply.Value{}
}

// replace stores the result of a *STORE command under its first argument, and returns the reply. An empty result deletes the key.
func (c *Call) replace(v collection.Collection) reply.Value {
	key := c.Args[1]
	existed := exists(c.Keyspace.Find(key))
	if v.Len() == 0 {
		if existed {
			c.remove(key)
		}
		return reply.Integer(0)
	}
	if bad := c.Keyspace.Replace(key, v); bad.IsError() {
		return bad
	}
	if !existed {
		c.Keyspace.Notify('n', "new", key)
	}
	c.Keyspace.Notify(eventClasses[KindOf(v)], c.Name, key)
	return reply.Integer(int64(v.Len()))
}

// runLen is HLEN, LLEN, SCARD and ZCARD.
func runLen[T container](_ *Call, v T) reply.Value { return reply.Integer(int64(v.Len())) }

// removable is a collection whose elements have names.
type removable[T any] interface {
	container
	Clone() T
	Remove(name string) bool
}

// runRemove is HDEL, SREM and ZREM.
func runRemove[T removable[T]](c *Call, e edit, old T) reply.Value {
	if old == nil {
		return reply.Integer(0)
	}
	v, n := old.Clone(), int64(0)
	for _, name := range c.Args[2:] {
		c.Visit(1)
		if v.Remove(name) {
			n++
		}
	}
	if n > 0 {
		c.save(e, v, c.Name)
	}
	return reply.Integer(n)
}
