// Package schedule decides when a write is sent, and in which order. Its three parts take observations and return decisions: they read no
// clock, do no I/O and start no goroutine. A wrong decision never loses a command or runs it twice. limits.go has their thresholds.
//
//	queue     at each node: which commands enter its next batch. Package producer numbers and sends that.
//	batching  at the leader: when the next entry is proposed. Package leader fills and stamps that.
//	rounds    at the leader: which commands of seats belong together, and which of them get precedence.
//
// A Redlock client's SET NX passes the queue of each of three nodes. At the leader, rounds recognizes the three copies, and batching
// holds the entry until all have arrived.
//
// # Ordering contract
//
//  1. The commands of one connection run in their order.
//  2. A node runs the writes to a declared key in the order in which it has read them, whatever their connections, users and ports. A
//     script declares its KEYS, and a MULTI also its watched keys. So the release of an acquire that has timed out stays behind it.
//  3. Nothing else is ordered: users take turns, light commands overtake heavy ones, nodes overtake each other, and reads skip the log.
//
// Three things keep rule 2. The queue holds a command back while an older one claims its key. A node's batches run in the order of their
// numbers. And if the state machine defers a command, it also defers those for its keys that are already in flight (fsm/deferral.go).
//
// Rule 2 has these exceptions:
//
//   - In a race on seats, the favorite's vote passes its rivals: the same command or script for the same keys, from other connections.
//   - The rest of a long pipeline counts as read when the front end passes it on.
//   - The memory for keys is limited: see ClaimsMax, and deferredKeysMax in package fsm.
//
// # Rejected alternatives
//
// A command can overtake another only before it is in a batch. So each node limits its own commands in flight, and shares them among users.
//
//   - Fair queueing at the leader could reorder nodes but not users. A renewal would wait behind the large values that its node sent
//     earlier.
//   - Priority for renewals requires recognizing them, and most libraries renew by a script of their own.
//   - Rate limits need configuration, and leave capacity unused.
//   - Always holding commands back behind a new script leaves its first race without a winner: each seat gets another client's vote.
package schedule
