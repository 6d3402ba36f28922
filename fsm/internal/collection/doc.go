// Package collection has the containers of Redis's hashes, lists, sets and sorted sets.
//
// The containers are B-trees that are copied on write. Clone takes constant time, so a stored collection never changes: a command
// changes a clone, and snapshots and rollbacks keep the original. Clone counts as a write to the original; all other reads may run
// concurrently. The order of elements and the result of Bytes depend only on the operations applied, and are part of the format.
//
// A nil pointer is an empty collection for Len, Clone and the methods that say so. Methods that add a string store a copy of it.
// The package stores deadlines and fencing tokens, but reads no clock, issues no token and enforces no limit.
package collection
