// Package storage keeps the data of a node: raft's log, its term and vote, the snapshots of the state machine, and small
// files that describe the node and its cluster.
//
// It guarantees that a write is durable when the call returns, and that damaged, shortened or missing data is reported
// as an error that names the file. It never takes such data for the end of the log (promise 4 of package fsm;
// docs/format.md describes the files).
//
// Package replica calls it. The package uses neither the network nor the state machine, and of raft only the interfaces of
// its stores. Read storage.go and open.go first; then log.go for the structure of the log, history.go for the checks at a start,
// readonly.go for the same checks without a write, and watchdog.go for disks that fail or hang.
package storage
