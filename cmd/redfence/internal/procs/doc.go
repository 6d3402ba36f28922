// Package procs runs a node on one CPU while its load is low, and on all CPUs otherwise.
//
// A command passes through a dozen goroutines in turn, half of them raft's. While the Go runtime has an idle CPU, each handoff wakes a
// thread, which finds nothing to do or moves the work to a cold cache. With one CPU, the thread that reads the deciding acknowledgement
// also commits, applies and replies, and raft's loops need no change. A system call that blocks, such as an fsync, still gets a thread of
// its own.
//
// A node gets all CPUs when it is busy, when goroutines queue, when its timers are late, or when its state is large: see limits.go. That
// happens at the end of the first such period, so a burst has only one CPU for its first 0.1 s. GOMAXPROCS belongs to the process, so
// only `redfence serve` calls Adapt. Read procs.go first.
package procs
