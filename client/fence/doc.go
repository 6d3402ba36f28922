// Package fence protects a resource from a client that has lost its lock.
//
// Start with [Row] or [Table] for an SQL database, and with [Handler] for an HTTP server.
//
// A client that pauses for longer than its lease may resume while another client holds
// the lock. Each grant has a fencing token that is higher than those of earlier
// grants. A fence records the highest token that has accessed the resource, and rejects
// lower ones with [ErrOldToken]. It accepts an equal token, so a holder can access the
// resource many times.
//
// # Choosing a fence
//
//   - [Row] protects one row of an SQL table, and needs no transaction.
//   - [Table] protects a transaction of any statements.
//   - [Handler] protects an HTTP resource. Use it with [NewDurableGates].
//   - [Gate] and [Gates] protect a resource of the current process.
//
// Each of them checks the token and accesses the resource in one atomic step.
//
// # Fence the first read
//
// A holder must pass the fence with its first access, even if that access is a read.
// Otherwise the previous holder can still write between the new holder's read and its
// write, and that update is lost. A rollback undoes the fence of a read, so discard what
// was read. [Row.Track] rejects a write that follows such a read.
//
// # Exclusive locks only
//
// These fences suit neither a semaphore nor a read lock. Their holders are valid at the
// same time and have different tokens, so the newest would shut out the others. Protect
// each resource with one exclusive lock, and use only that lock's tokens.
//
// The package sends no requests to Redfence. Its types are safe for concurrent use by
// multiple goroutines.
package fence
