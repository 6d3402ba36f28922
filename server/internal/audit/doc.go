// Package audit records who did what to locks, users, members and settings that others rely on, and who was refused.
//
// A Log keeps the last entries of its node in memory, for ACL LOG, and writes each as a line of JSON. It guarantees that an entry
// never contains a password, that no text of a client can end a line, and that refusals, which anybody can cause, take a bounded part
// of the disk. It never waits for its writer longer than that takes to accept a line.
//
// Package server has one Log for a node. Its methods may be called from any goroutine.
package audit
