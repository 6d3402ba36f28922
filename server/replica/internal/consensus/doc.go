// Package consensus starts hashicorp/raft with this project's settings and asks it what the rest of a node needs to know.
//
// A Raft guarantees that each call returns: before raft has started with the values of a node without a leader, and once
// the node stops with an error, where raft itself would leave a caller waiting. A member is known to raft by its node id,
// as its name and as its address; package transport finds the place.
//
// Packages replica and transport call it, from any goroutine. Read raft.go, then config.go.
package consensus
