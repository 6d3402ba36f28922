// Package uptime has the clock by which the holder of a lock counts its lease. On Linux all processes of a machine read the same
// value; elsewhere it is local to the process.
package uptime
