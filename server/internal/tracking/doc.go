// Package tracking tells clients that cache values which keys have changed (CLIENT TRACKING).
//
// It guarantees that a client is never left with a stale value: a key is in the table before
// its read is sent, and an invalidation that comes before the reply is pushed behind it, since a
// client could otherwise take the reply for newer than the change. It errs to the other side: a
// client may receive an invalidation for a change that didn't concern it. Keys are therefore known
// by name only, whatever their keyspace and database. The table's memory is bounded, and it
// never waits for a client.
//
// Package server has one Table for its node, and a Client for each connection. It says which
// keys a command reads and writes; tracking knows no commands. Every method of Table may be called
// from any goroutine.
//
// Read table.go first.
package tracking
