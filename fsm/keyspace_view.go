package fsm

import (
	"strings"

	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// keyspaceView is the datatype.Keyspace of a call: the only way from the commands of Redis's data types to the state. The interface
// documents its methods.
type keyspaceView struct{ c *call }

// datatypeCall returns the command at hand as package datatype sees it.
func (c *call) datatypeCall() *datatype.Call {
	d := &c.data
	d.Meter, d.Keyspace = &c.Meter, keyspaceView{c}
	d.Name, d.Args, d.ReadOnly, d.Version = c.spec.Name, c.args, c.spec.Has(Read), c.s.entry
	d.Applied, d.Now, d.Wall = c.s.clock.now, c.now, c.wall
	return d
}

// valueView is the datatype.Value of a record, which may be nil.
type valueView struct{ r *record }

func (v valueView) Kind() valueKind {
	if v.r == nil {
		return datatype.None
	}
	return v.r.kind
}

func (v valueView) Text() string {
	if v.r == nil {
		return ""
	}
	return v.r.str
}

// Collection hides the holders of a lock.
func (v valueView) Collection() collection.Collection {
	if v.r == nil || v.r.kind == lockKind {
		return nil
	}
	return v.r.obj
}

// record is call.find without the charge, for a key that the command has looked up already.
func (k keyspaceView) record(key string) *record { return k.c.s.live(k.c.stored(key)) }

func (k keyspaceView) Find(key string) datatype.Value    { return valueView{k.c.find(key)} }
func (k keyspaceView) FindAny(key string) datatype.Value { return valueView{k.c.findAny(key)} }
func (k keyspaceView) Reserved(key string) bool          { return k.c.awaited(key) }

func (k keyspaceView) Notify(class byte, event, key string) { k.c.event(class, event, key) }
func (k keyspaceView) Random() uint64                       { return k.c.s.draw() }

func (k keyspaceView) NoteConflict(key, value string) {
	k.c.conflict = key
	k.c.noteQuorumAsked(k.record(key), value)
}

func (k keyspaceView) Deadline(key string) int64 {
	r := k.record(key)
	if r == nil {
		r = k.c.s.other(k.c.db, key)
	}
	return k.c.endOf(r)
}

// Edit is the one place for the rule of one name for collections: the elements of a key that the other kind of port has are neither
// changed nor taken, nor shadowed by a new key.
func (k keyspaceView) Edit(key string) (datatype.Value, collection.Issuer, reply.Value) {
	c := k.c
	r := c.find(key)
	if r == nil && c.refusedByOther(key) {
		return valueView{}, nil, c.refusal
	}
	if !c.s.has(rule.MembersFenced) {
		return valueView{r}, nil, reply.Value{}
	}
	c.s.issuer = issuer{c: c, key: key, exists: r != nil}
	return valueView{r}, &c.s.issuer, reply.Value{}
}

// SetString notes which keys it creates under the condition NX. If the same script or MULTI gives them a lease later, that lease was
// granted under the condition, too.
func (k keyspaceView) SetString(key, value string, end datatype.Expiry, nx bool) {
	c := k.c
	if nx && c.won != c.s.tokens {
		c.wonAbove = c.s.tokens
	}
	c.set(key, value, end.Deadline)
	if nx {
		c.won = c.s.tokens
	}
	if nx && end.Millis > 0 {
		c.granted(end.Millis)
	}
}

func (k keyspaceView) SetDeadline(key string, end datatype.Expiry) bool {
	c, r := k.c, k.record(key)
	if end.Deadline == never {
		if r.deadline == never && (!c.s.has(rule.SessionsLeft) || c.endOf(r) == never) {
			return false
		}
	} else if r.token > c.wonAbove && r.token <= c.won && c.s.has(rule.SetnxGrants) {
		c.granted(end.Millis)
	}
	c.renew(r, end.Deadline)
	return true
}

func (k keyspaceView) Update(key string, v collection.Collection) reply.Value {
	old := k.record(key)
	if bad := k.checkLimits(key, v); bad.IsError() {
		return bad
	}
	if old == nil {
		k.create(key, v)
	} else {
		fresh := *old
		fresh.obj, fresh.client = v, k.c.adopt(old.client)
		if grows(old, &fresh) {
			fresh.client = k.c.takeOver(fresh.client)
		}
		k.c.s.putNew(k.c.db, &fresh)
	}
	return reply.Value{}
}

func (k keyspaceView) Replace(key string, v collection.Collection) reply.Value {
	if bad := k.checkLimits(key, v); bad.IsError() {
		return bad
	}
	if z, ok := v.(*collection.SortedSet); ok {
		k.c.inheritTokens(z, key, k.record(key))
	}
	k.create(key, v)
	return reply.Value{}
}

// checkLimits refuses the command if a key or its collection is too large, and returns the error.
func (k keyspaceView) checkLimits(key string, v collection.Collection) reply.Value {
	switch {
	case v.Len() > ElementsMax || v.Bytes() > ObjectBytesMax:
		return k.c.refuse(errObjectTooBig)
	case len(key) > KeyMax:
		return k.c.refuse(datatype.ErrKeyTooLong)
	}
	return reply.Value{}
}

// create stores a collection as a new grant without a lease.
func (k keyspaceView) create(key string, v collection.Collection) {
	k.c.put(&record{key: strings.Clone(key), kind: datatype.KindOf(v), obj: v, deadline: never})
}

func (k keyspaceView) Delete(key string) {
	if r := k.record(key); r != nil {
		k.c.drop(r)
	} else if !k.c.refusedByOther(key) {
		k.c.s.removedAt(k.c.db, key)
	}
}
