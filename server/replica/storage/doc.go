// Package storage keeps the data of a node: raft's log, its term and vote, the snapshots of the state machine, and small
// files that describe the node and its cluster.
//
// It guarantees that a write is durable when the call returns, and that damaged, shortened or missing data is reported
// as an error that names the file. It never takes such data for the end of the log (promise 4 of package fsm;
// docs/format.md lists the files).
//
// Package replica calls it. The package uses neither the network nor the state machine, and of raft only the interfaces of
// its stores. Read storage.go and open.go first; then log.go for the structure of the log, history.go for the checks at a start,
// readonly.go for the same checks without a write, housekeeping.go for the fsyncs of rotation and compaction, and watchdog.go
// for disks that fail or hang.
//
// # Durability
//
// Both log stores fsync before they report success to raft. So the leader counts its own copy, and a follower answers, only when the
// entry is on disk. Raft commits an entry once a quorum has it, and the leader makes the reply while it applies the committed entry.
//
// A store error makes the process exit. A node that can't write its log must not remain a voter, and a leader whose write hangs must not
// keep sending heartbeats. After a failed fsync, the kernel shows the data as if it were on disk, and doesn't write it again. So a node
// that starts rewrites the newest part of its log before it acknowledges it. TestPowerCuts fails fsyncs and cuts the power at random
// moments.
//
// # Two log stores
//
// The default, raft-wal, writes a batch of entries with one append and one fsync. It is about twice as fast as bolt, which rewrites pages
// of a B-tree for each batch and never shrinks its file. bolt remains as --log-store bolt for two reasons. hashicorp/raft has run on it
// longest, so it is a fallback if raft-wal has a bug. And a data directory keeps the store that it was created with.
package storage
