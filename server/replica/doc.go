// Package replica is one member of a Redfence cluster. It puts the commands of a node's clients into one log with those of all
// other nodes, keeps the log on disk, and returns the results.
//
// A Node guarantees that an acknowledged command is on the disks of a majority, that a command runs once whatever happens to the
// leader, that a read sees every write that was acknowledged before it, and that the lease clock never runs faster than the
// leader's monotonic clock (promises 2, 4, 5, 6 and 7 of package fsm; docs/safety.md links to the arguments).
//
// Package server calls it, from any number of goroutines, and package node starts and closes it. It knows neither the Redis protocol
// nor locks. Only in this folder are raft, files, and connections between nodes.
//
// A Node creates its parts and connects them (build.go). A command passes them in this order:
//
//	Node.DoSome -> producer -> leader (through follower, if another node leads) -> consensus (raft) -> statemachine -> producer
//
// A read passes readindex and statemachine on the leader, and no log. Read node.go and commands.go first, then the doc.go of each
// package on the way:
//
//   - the way of a command: producer, follower, leader, statemachine, readindex, events;
//   - the log: consensus and transport (raft and its network), storage (the files), leaseclock, internal/wallclock;
//   - the cluster: membership, peers, connect, wire, internal/disks, internal/health (the failure detector), internal/hashcheck;
//   - what all use: counters, logging, raftmetrics, wake, internal/sleep.
//
// # Terms
//
// A producer is one run of a node's process, as the source of numbered batches of commands. A stamp is the term, the lease time and the
// wall time that the leader puts into each entry.
//
// # Goroutines
//
//	goroutine                        work                                             may wait for
//	one per connection (in server)   reads, dispatches, writes replies                the log, the client
//	one on the leader                stamps and proposes entries                      the disk, a commit
//	raft's own                       log, votes, replication                          disk, network
//	one that applies                 applies entries in order, takes snapshots        the state's lock, which reads share
//	two per follower, on the leader  send new entries, receive answers                network
//	one for the clock                advances the lease clock every 100 ms            nothing
//	one more on the leader           corrects the cluster time every 500 ms           the state's lock
//	one for the hash check           hashes the state, compares it with the members'  a commit, network
//	one in package procs             measures the load every 100 ms, sets GOMAXPROCS  a garbage collection
//
// A snapshot is captured under the state's lock, in a time that doesn't depend on the number of keys, because the trees are copied on
// write. It is written while the node continues to serve.
package replica
