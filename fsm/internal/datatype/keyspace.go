package datatype

import (
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/reply"
)

// Keyspace is the database of one call. Keys are addressed by name, and an expired key doesn't exist.
//
// The keyspace issues all fencing tokens. It refuses a write to a Lock, and the creation of a key that the other kind of port (shared
// port or seats) has. The command then fails with the keyspace's error and is rolled back, whatever it does and returns afterwards.
// Find, FindAny and Edit charge for the lookup; a command calls one of them before it passes a key to another method.
type Keyspace interface {
	// Find returns the value of a key in this keyspace: for conditions that require a key (XX, IFEQ), and for reading in order to write.
	Find(key string) Value
	// FindAny returns the value of a key on either kind of port: for reads, and for conditions that a key prevents (NX).
	FindAny(key string) Value
	// Edit is Find before a change of elements. The Issuer is for the collection's Set method, and is valid until the next Edit. The
	// error is a refusal: only the other kind of port has the key.
	Edit(key string) (Value, collection.Issuer, reply.Value)
	// Deadline returns when a key that FindAny finds expires, or lease.Never.
	Deadline(key string) int64
	// Reserved reports whether a client waits for the lock of that name, so that NX must fail although the key may not exist.
	Reserved(key string) bool

	// SetString stores a string. The key keeps its token if it has that value already. nx says that the command required a free name,
	// which makes the lease a grant (promise 2). The deadline must not have passed, and may be lease.Keep.
	SetString(key, value string, end Expiry, nx bool)
	// SetDeadline gives an existing key a deadline that has not passed. It returns false if that is lease.Never and the key has no lease.
	SetDeadline(key string, end Expiry) bool
	// Update stores a changed clone of a key's collection, or creates the key. An existing key keeps its token and lease. v must not be
	// empty, or change afterwards. The error is a refusal: the key or v is too large.
	Update(key string, v collection.Collection) reply.Value
	// Replace is Update for a value that doesn't derive from the key's: the key gets a new token, and no lease.
	Replace(key string, v collection.Collection) reply.Value
	// Delete removes a key. A missing key counts as created and removed at once, which WATCH notices.
	Delete(key string)

	// Notify sends a keyspace event. class is its letter in notify-keyspace-events.
	Notify(class byte, event, key string)
	// NoteConflict reports that NX has kept the command from storing value. It helps to find misconfigured Redlock clients.
	NoteConflict(key, value string)
	// Random returns the next number of the entry's random sequence. A command with the flag Read must not call it.
	Random() uint64
}

// Value is a read-only view of a key's value. It is never nil, and stays the same when the key changes.
type Value interface {
	// Kind returns None for a missing key.
	Kind() Kind
	// Text returns the value of a String, else "".
	Text() string
	// Collection returns the elements of a hash, list, set or sorted set, else nil. They must be cloned for a change.
	Collection() collection.Collection
}

func exists(v Value) bool { return v.Kind() != None }

// Kind is the type of a value. The numbers are part of the snapshot's format.
type Kind uint8

const (
	None      Kind = 0
	String    Kind = 1
	Hash      Kind = 2
	List      Kind = 3
	Set       Kind = 4
	SortedSet Kind = 5
	Lock      Kind = 6 // a lock that is shared, reserved or delayed; an exclusive one is a String
)

var kindNames = map[Kind]string{String: "string", Hash: "hash", List: "list", Set: "set", SortedSet: "zset", Lock: "lock"}

// Name returns the reply of TYPE, or "" for an unknown kind.
func (k Kind) Name() string { return kindNames[k] }

// KindOf returns the kind of a hash, list, set or sorted set.
func KindOf(v collection.Collection) Kind {
	switch v.(type) {
	case *collection.Hash:
		return Hash
	case *collection.List:
		return List
	case *collection.Set:
		return Set
	}
	return SortedSet
}
