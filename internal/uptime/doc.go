// Package uptime has clocks that keep running while the machine is suspended. On Linux all processes of a machine read the same
// value; elsewhere it is local to the process.
package uptime
