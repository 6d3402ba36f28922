// Package topology tells Redis clients which nodes a cluster has, in the forms of Redis Sentinel and Redis Cluster.
//
// It guarantees that all nodes name the same master: the leader. Every node serves every command, so after the death of a leader
// they name one of the others at once, and its clients wait there for the election. A node that has lost its quorum
// names no master to Sentinel clients, and has a guess for the others: a node that may be on the side of the majority.
//
// Package server has one Directory. Its methods may be called from any goroutine. Read directory.go first, then cluster.go
// and sentinel.go, which write the replies.
package topology
