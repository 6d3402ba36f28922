// Package batching decides when the leader proposes its next entry.
//
// An entry takes all commands that have arrived. It waits for room in the window (window.go), for busy clients that were just answered
// (regroup.go), and for the rest of a Redlock client's commands (seats.go). throttle.go decides its budget for scripts.
package batching
