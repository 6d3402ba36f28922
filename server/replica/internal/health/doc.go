// Package health is the failure detector of a node. It takes observations and returns decisions. It does no I/O and reads no clock.
//
//	type      decides                                                                        for package
//	Monitor   whether this node can serve and lead, when it resigns, and raft's timeouts     replica
//	Detector  whether the leader is down or stalled, when to elect, and which pre-votes fail transport
//	Ranking   whether the leader's followers are healthy, and which one should take over     leader
//
// Each of these rules can end a term on its own. Raft's timers are the fallback for a leader that sends nothing.
//
//	rule               decided by                     applies when                                            ends the term by
//	heartbeat timeout  raft, with Monitor's timeouts  a quorum and the leader lose contact                    an election
//	failed leader      the followers' Detector        a quorum finds it down or stalled                       an early election
//	unfit leader       its Monitor                    it is starved of CPU, or first elected during a replay  a transfer
//	hung disk          the leader's Monitor           an append to its log hangs                              stepping down
//	better leader      the leader's Ranking           a healthy voter has a higher priority                   a transfer
//	request            the operator                   a shutdown, or redfence cluster transfer-leader         a transfer
//
// limits.go has the thresholds. Only a Ranking is safe for concurrent use. No safety promise depends on a decision: see poll.go.
package health
