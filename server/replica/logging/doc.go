// Package logging keeps a node's log short: it limits how often a line is repeated, and brings raft's messages to the same
// log, at levels that fit an operator.
//
// Packages replica and consensus call it, from any goroutine.
package logging
