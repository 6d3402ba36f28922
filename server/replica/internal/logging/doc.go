// Package logging brings raft's messages to a node's log, at levels that fit an operator.
//
// Package replica calls it, from any goroutine.
package logging
