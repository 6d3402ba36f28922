// Package statemachine applies committed entries to the state of package fsm, as raft's FSM.
//
// A Machine guarantees that entries are applied once and in the order of the log, that a read sees a state between two
// entries, and that an entry or a snapshot that can't be applied ends the node: if it were skipped, the nodes would differ.
// Reads and snapshots hold up the entries for a few milliseconds at most, however large the state is.
//
// Raft calls Apply, Snapshot and Restore; package replica calls the rest, from any goroutine. Read machine.go first, then
// read.go, snapshot.go, and replay.go for what is different after a start.
package statemachine
