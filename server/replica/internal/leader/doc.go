// Package leader is what a node does while it leads: it turns the batches of all nodes into entries of the log, and sends the
// results back.
//
// A Leader guarantees that the order of the log is the order of the entries' stamps, that it stamps no entry with an earlier
// lease time than the one before (promise 2 of package fsm), and that a follower that is out of touch gets no lock in the place
// of a client that is there (promise 10). Each leadership is a Term, whose one goroutine stamps and proposes.
//
// Package replica begins and ends the terms, and passes the connections of followers and the results of entries. All methods
// may be called from any goroutine. Read leader.go first, then term.go and follower.go; schedule.go is about
// batching, and priority.go about which node should lead.
package leader
