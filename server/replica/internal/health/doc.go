// Package health is the failure detector of a node. It takes observations and returns decisions. It does no I/O and reads no clock.
//
//	type      decides                                                                        for package
//	Monitor   whether this node can serve and lead, when it resigns, and raft's timeouts     replica
//	Detector  whether the leader is down or stalled, when to elect, and which pre-votes fail transport
//	Ranking   whether the leader's followers are healthy, and which one should take over     leader
//
// limits.go has the thresholds. Only a Ranking is safe for concurrent use. No safety promise depends on a decision: see poll.go.
package health
