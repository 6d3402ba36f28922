// Package hashcheck compares the states of the members, as etcd's corruption check does.
//
// The leader proposes fsm.HashCheck at an interval, or on a member's request. Each member captures its state at that entry, hashes it
// while it serves, and asks the others for their hash at the same index. So each member judges only itself, and a diverged leader can't
// halt a follower.
//
// A member halts if in two consecutive checks a quorum of all voters, all on the member's version, agrees on another hash. The quorum
// keeps serving, and a difference between versions can't stop a rolling upgrade. Any other mismatch is only reported.
//
// A member is left out of a check if it is down, lags, or has skipped the entry by a snapshot.
//
// Read round.go (the rules) first, then checker.go (the schedule) and exchange.go (the requests).
package hashcheck
