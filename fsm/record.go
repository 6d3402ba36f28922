package fsm

import (
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/internal/lease"
)

// never is the deadline of a record without a lease time.
const never = lease.Never

// valueKind is the type of a key's value.
type valueKind = datatype.Kind

const (
	stringKind = datatype.String
	hashKind   = datatype.Hash
	listKind   = datatype.List
	setKind    = datatype.Set
	zsetKind   = datatype.SortedSet
	lockKind   = datatype.Lock
)

// record is the value and the lease of one key. Records never change once they are in a keyspace: a change puts a
// new one, so that a snapshot and a rollback can keep the old one.
type record struct {
	key      string
	str      string                // the value of a string
	obj      collection.Collection // the value of any other kind, else nil
	deadline int64                 // on the lease clock; never if there is none
	token    uint64                // the fencing token of the grant
	grant    uint64                // of a seat's vote: the fencing token of the majority it belongs to, else 0
	version  uint64                // of the last change, for WATCH
	since    int64                 // lease clock when the token was given
	client   *clientInfo           // who made it; never nil
	options  *lockOptions          // of a lock of one owner made by LOCK.ACQUIRE, else nil
	kind     valueKind
	source   source
	plain    bool   // see Observation.PlainAcquire
	db       uint8  // the order of the database that has it
	ttl      uint32 // see State.LeaseTTL
}

const _ = uint8((SeatsMax+1)*Databases - 1) // every order fits into record.db

// source is the kind of command that created a record, where that matters later.
type source uint8

const (
	fromOther   source = iota
	fromMove           // a hash or sorted set that RENAME, COPY or MOVE made: see resolve
	fromAcquire        // a string that LOCK.ACQUIRE or LOCK.ACQUIREALL made, since rule.NativeLocksMarked
)

// acquiredKind stands in a snapshot for stringKind with fromAcquire.
const acquiredKind = lockKind + 1

// Name returns the key, for package nametree.
func (r *record) Name() string { return r.key }

// recordBytes is what a record is taken to cost beside its texts: the same on
// every processor, because a limit of the replicated state is counted with it.
const recordBytes = 200

func (r *record) bytes() int64 {
	n := recordBytes + int64(len(r.key)) + int64(len(r.str)) + r.options.bytes()
	if r.obj != nil {
		n += r.obj.Bytes()
	}
	return n
}

// gone reports whether the record's own lease has ended at now, or those of all fields of a hash: see State.gone.
func (r *record) gone(now int64) bool {
	if r.deadline <= now {
		return true
	}
	h := hashIn(r)
	return h != nil && h.AllExpired(now)
}

// native reports whether more than its deadline decides when a record ends: a session, a delay, or several holders.
func (r *record) native() bool { return r.options != nil || r.kind == lockKind }

// dueAt returns when an entry has to end something of the record, never if nothing of its own ends.
func (r *record) dueAt() int64 {
	if l := lockOf(r); l.holders != nil {
		return l.holders.nextDeadline()
	}
	if h := hashIn(r); h != nil {
		return min(r.deadline, h.NextDeadline())
	}
	return r.deadline
}

// leased reports whether a record ends by itself.
func (r *record) leased() bool {
	return r.deadline != never || r.kind == lockKind || r.options.sessionID() != 0
}

// grants returns how many grants end with a record: to remove it takes as long.
func (r *record) grants() int {
	if l := lockOf(r); l.holders != nil {
		return 1 + l.holders.Len()
	}
	return 1
}

// due orders records by the end of their lease, and then as package nametree does.
type due struct {
	deadline int64
	hash     uint64 // of the name
	rec      *record
}

func dueBefore(a, b due) bool {
	if a.deadline != b.deadline {
		return a.deadline < b.deadline
	}
	if a.hash != b.hash {
		return a.hash < b.hash
	}
	if a.rec.key != b.rec.key {
		return a.rec.key < b.rec.key
	}
	return a.rec.db < b.rec.db
}

// isString reports whether a record is a string.
func isString(r *record) bool { return r.kind == stringKind }

// hashIn returns the fields of a record, nil if it is no hash.
func hashIn(r *record) *collection.Hash {
	if r == nil || r.kind != hashKind {
		return nil
	}
	return r.obj.(*collection.Hash)
}
