// Package direct reads and writes sockets without notifying Go's scheduler.
//
// Before a system call, Go prepares for it to block, and the runtime's sysmon thread checks such calls up to 20,000 times a second. A
// call on a non-blocking socket needs neither. Skipping this gives 1.28 times the throughput of GET without pipelining, and an idle
// leader uses a fifth less CPU time. Files keep the usual calls: a disk may hang, and the garbage collector would wait for a call that
// the scheduler doesn't know of.
//
// The package falls back to the standard library on systems other than Linux, and under the race detector, which learns the order of
// events from Go's own calls.
package direct
