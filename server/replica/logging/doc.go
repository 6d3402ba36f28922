// Package logging keeps a node's log short: it limits how often a line is repeated, and brings raft's messages to the same
// log, at levels that fit an operator.
//
// This package is part of the server's implementation, and is importable only for compatibility. Programs use
// [github.com/redfence/redfence/client], [github.com/redfence/redfence/client/fence],
// [github.com/redfence/redfence/server/redfencetest] or [github.com/redfence/redfence/server/node].
//
// Packages replica and consensus call it, from any goroutine.
package logging
