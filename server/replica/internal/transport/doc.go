// Package transport carries raft's messages between nodes. It is hashicorp/raft's own network transport, with more done
// around it.
//
// It guarantees what raft expects of a network, also where the library itself would go wrong: no late or repeated snapshot
// undoes entries, no heartbeat changes the term beside raft's main loop, no member waits minutes for its next entries.
// server/replica/WORKAROUNDS.md lists these workarounds. It also makes a commit take one write to disk instead
// of two in a row: see parallel.go. A follower writes all messages that have arrived with one fsync: see serve.go. It carries out the
// early elections that package health decides: see election.go. Among three voters a follower can commit before the leader: see commit.go.
//
// Package replica creates it and passes it to raft. It reports the members' answers to package readindex and to a Progress.
// Read transport.go (what raft sends) and receive.go (what raft receives) first, then parallel.go.
package transport
