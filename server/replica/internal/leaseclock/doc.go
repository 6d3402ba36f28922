// Package leaseclock measures the time of leases.
//
// A Clock guarantees that a lease never expires early (promise 2 of package fsm). It counts no time in which the process was stopped or
// starved, and the wall clock has no influence on it. On Linux and macOS, no NTP client changes its rate: see Steady. A Drift detects a
// wrong hardware clock.
//
// Package replica calls it, from any goroutine. No other package reads a clock for leases.
//
// # Why no lease expires early
//
// The leader puts a stamp into each entry: its term, the time of its Clock, and the wall time. Only stamps advance the lease clock of the
// state machine, by now = max(now, stamp). A lease of length t begins at the stamp of its entry, which the leader makes after it has
// received the request. The lease expires when an entry is applied whose stamp is at least t later. That much time has really passed, for
// these reasons:
//
//  1. The stamps of one term come from one clock. At least their difference has passed between them, within the clock's rate error.
//  2. Steps are capped. The clock is read every 100 ms and for each stamp, and no step counts for more than 200 ms. The cap only slows
//     the clock down. Without it, a process that was stopped for a minute would expire all leases before it read the renewals in its
//     sockets.
//  3. A new leader sets its clock to the state machine's time, once it has applied the first entry of its term. All valid stamps of
//     earlier terms precede that entry. So the new clock starts no further ahead than they were, and later in real time.
//  4. A stamp counts only in its own term. Suppose that a leader stamps a proposal in term 5, is deposed, and is elected again in term 7
//     before raft appends the proposal. That stamp may be ahead of the clock of term 7, so it moves nothing. The entry's batches are
//     refused and proposed again, because their leases would begin at the time of the previous entry, which is in the past.
//  5. One goroutine stamps and proposes, so stamps rise along the log within a term. The max above covers all other cases.
//  6. Expiry is an effect of an entry, and happens before the entry's commands run. No replica's timer decides it.
//  7. An expired key stays expired. A read uses the time of the last applied entry, not a running clock. One entry expires a bounded
//     number of leases, but the others that are due already appear as expired, or as in their delay.
//  8. A late grant is not reported. The node that read the command measures the time until it writes the reply, and returns an error if
//     the lease may have expired. On Linux, that clock keeps running while the machine is suspended. NTP slews it, so the last twelfth of
//     the lease counts as expired.
//
// A session expires or is released together with all its locks, in one entry. A DELAY begins when a lease expires without a release, and
// ends by the same rules as a lease. Until then the name exists for every command.
//
// # Leases may expire late
//
// A failover lengthens leases by the time in which no leader's clock ran. A stalled leader lengthens them by the time that the cap left
// out. The clock also stops during a leadership transfer, when raft accepts no renewals, so a failed transfer expires no lease. No time
// passes while all nodes are down.
//
// # Rejected alternatives
//
//   - Wall-clock deadlines, as in Redis: a node whose clock is ahead would expire every lease when it became the leader.
//   - Go's monotonic clock: on Linux, NTP clients change its rate.
//   - A full TTL after each election, as in etcd: with frequent elections no lease would ever expire.
//   - Raft's AppendedAt: it is the wall clock of the leader of that time.
package leaseclock
