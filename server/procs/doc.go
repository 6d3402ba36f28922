// Package procs keeps a node on one processor while it has little to do, and gives it all of them under load.
//
// A command passes a dozen goroutines, one after the other. While the Go runtime has an idle processor, each of these hand-overs
// wakes a thread, which finds nothing to do or moves the work to a cold cache. With one processor a hand-over is a switch between
// two goroutines in the same thread. A system call that blocks, such as an fsync, still gets a thread of its own.
//
// It guarantees that a node gets all processors at the end of the first period whose load is over a limit of limits.go. The
// setting belongs to the process, so only `redfence serve` calls Adapt. Read procs.go first.
package procs
