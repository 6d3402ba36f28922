// Package datatype has the commands of Redis's data types: strings, hashes, lists, sets and sorted sets, and the commands for the
// expiration and the type of a key.
//
// A command sees the state machine only through its Call: its arguments, the time, a cost.Meter, and the Keyspace interface. So it can't
// reach sessions, waiters, the holders of a lock, other databases or seats, and it never handles a fencing token. Package fsm checks
// arity, permissions and memory before a command runs, rolls it back if the keyspace refuses it or it exceeds its limit of steps, and
// queues the blocking ones.
//
// The package is deterministic, as package fsm is. Replies, events and charges, and also their order, are the effect of an entry: a
// change needs a rule.
//
// Read keyspace.go and call.go first, then string_set.go for strings, and collection.go and set.go for collections. Each file of
// commands begins with its rows of the command table.
package datatype
