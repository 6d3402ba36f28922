// Package server is the front end of one node: it executes the commands of Redis clients,
// by itself or in the state machine, and replies.
//
// It guarantees that every command gets exactly one reply, in the order in which the
// commands came, that clients can't take more than a bounded part of the node's memory or
// stop the node, that an error is Redis's own or in its style and means that nothing was
// changed, and that a grant is not answered once its lease may have ended (promises 2, 6, 8
// and 9 of package fsm).
//
// Package node makes a Server in front of a Backend (a *replica.Node), passes listeners to
// Serve and the events of the state machine to Events, and ends it with Shutdown. The
// package has no lock logic, doesn't know Raft, and keeps nothing that must survive a
// restart.
//
// A command takes one way:
//
//	resp.Conn -> connection.processCommand -> batch -> Backend.DoSome -> resp.Conn
//
// Read serve.go first, then dispatch.go (a command), batch.go (a pipeline), blocking.go (a wait) and transaction.go (MULTI). handlers.go
// lists the commands that never reach the state machine, and relay.go serves proxies. Every connection ends through connection.Close, and drivers.go and roles.go have
// the workarounds for single drivers. State that connections share belongs to the packages under internal, which New puts together.
//
// # Internal packages
//
// Each declares the methods that it needs of the backend.
//
//	auth       the node's view of the users, logins, and the ACL file
//	admission  maxclients, connection quotas, and the reserve for operators
//	notify     subscriptions, the invalidation table, keyspace notifications, and the subscribers' lease
//	ephemeral  the closed connections whose locks are to be released
//	waits      asynchronous waits for locks, their notices, and each user's limit
//	incident   overruns, contention and the lock history
//	stats      counters, the slow log, INFO and metrics
//	catalog    the table of COMMAND
//	errs       error replies
//	closing    the reasons to close a connection
//	clock      the clock that detects late grants
//
// Pipelines, transactions, blocking and client tracking stay in this package. Each flushes the same batch and changes the order of its
// replies, so an interface between them would expose most of a connection. So would one for CLIENT, CONFIG or the driver workarounds.
package server
