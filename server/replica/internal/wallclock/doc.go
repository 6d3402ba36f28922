// Package wallclock keeps the cluster time: the wall time of TIME and of absolute deadlines such as PXAT. Relative TTLs don't use it.
//
// The cluster time is right if the wall clocks of a quorum are, also after a failover, a lost quorum or a full stop. Lock libraries
// compare it with their own clocks, so a lag can give two holders. Others store it in their scripts, so a jump can, too.
//
// Packages leader and follower call it, from any goroutine.
//
// # Rules
//
//  1. Each node filters its wall clock. The filtered clock starts at the wall clock, runs with the monotonic clock, and approaches the
//     wall clock by 1 % of the time that passes. So it counts outages and pauses, but resists a jump until the node restarts.
//  2. The cluster time runs with the leader's monotonic clock. The leader samples the filtered clocks twice a second. It moves the cluster
//     time forward only to a time that a quorum has passed, and back only to a time that a quorum has not reached. So a minority of
//     wrong clocks, the leader's included, can't move it away from the right ones by more than closeEnough.
//  3. Followers learn the cluster time, and continue it on their monotonic clocks. A new leader serves at once if its own clock confirms
//     that time. Otherwise, as after a full stop, it first waits for the samples of a quorum.
//  4. A correction of up to Tolerance never sets the cluster time back: it stands still instead.
//
// # Accepted jumps
//
// A node can't tell a fault of its wall clock from the correction of one. It accepts a jump:
//
//   - towards the cluster time;
//   - while no key exists, since no lease can expire by it;
//   - backward, after backAfter, since absolute deadlines expire early while the cluster time is ahead. This recovers from a start with a
//     clock that was years ahead;
//   - within settleTime of a full stop or a step back, when the cluster time rests on wall clocks that NTP may not have corrected yet;
//   - from a time before 2026, at which a machine without a battery starts.
package wallclock
