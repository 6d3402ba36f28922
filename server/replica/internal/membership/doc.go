// Package membership decides which nodes form a cluster: it bootstraps a cluster, adds and removes members, and stops a node
// that must not serve.
//
// It guarantees that a cluster begins only with the agreement of all its initial members, on their disks; that a member which
// has lost its disk has no vote before it has the log again; and that of two clusters, or of a directory and its copy, only one
// goes on serving once they can reach each other (promises 1 and 4 of package fsm).
//
// Package replica calls it, from any goroutine. Read manager.go and control.go first. Then bootstrap.go, init.go, join.go and invite.go show
// how a node enters a cluster, reconcile.go what a leader does for the members, and duplicate.go and rival.go what keeps a node from
// serving.
//
// # Bootstrap and wiped disks
//
// A node without data doesn't start raft. All nodes of the --cluster line must first report that they have no data, and beyond loopback
// an operator must call Init. The first node by name then creates the cluster id, and all nodes store it, each with a new disk id, before
// any of them starts. So the two halves of a misconfigured cluster can't both be bootstrapped. A node can't join, or be restored into,
// a cluster with another id.
//
// Raft would trust a voter that has forgotten what it acknowledged, and could then elect a leader that lacks acknowledged entries. So
// every connection carries the cluster id, the node id and the disk id, and the log decides which disk's answers count: see package
// internal/disks. When a node returns with an empty disk, the leader demotes it, records its new disk id, and promotes it once it has
// caught up.
package membership
