// Package readindex confirms, without an entry in the log, that a leader may answer a read (ReadIndex in section 6.4 of
// the Raft dissertation).
//
// A Barrier lets a read pass once a majority of the voters has answered, in the leader's term, a message that was sent
// after the read had arrived. So a read sees every write that was acknowledged before it was sent (promise 5 of
// package fsm). One round of heartbeats confirms all reads that arrived before it.
//
// Package replica lets reads enter and sends the heartbeats; package transport reports the answers. All methods may be
// called from any goroutine. Read barrier.go first; delay.go and hold.go only make the rounds fewer and cheaper.
//
// # Why reads are linearizable
//
// A read inside an entry sees all entries before it. A read outside the log runs once a quorum, which includes the leader, has answered
// an AppendEntries with success and in the leader's term. The sending of that message must have begun after the read arrived. So this
// node still led after the read arrived, and every write acknowledged by then was committed in its term or an earlier one.
//
// The leader serves only after it has applied the first entry of its own term, so it has applied the entries of earlier terms. The read
// also waits until everything is applied that was committed at its arrival, or sent as an early commit (commit.go of package transport). It
// therefore sees a write that a follower has answered before the leader applied it. A read that only proves contact, such as the
// renewal of a subscriber lease, returns no state and waits for no entry.
//
// # Rejected alternatives
//
//   - Raft's VerifyLeader accepts answers to heartbeats that were sent before the read: see Barrier.
//   - Leader leases assume that clocks advance while a process is stopped, and that the checks happen in the right order.
//   - Sending all reads through the log is correct and remains the fallback. It waits for the disks of a quorum, and is several times
//     slower.
package readindex
