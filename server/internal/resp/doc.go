// Package resp reads requests and writes replies in the Redis protocol: RESP2, RESP3
// and inline commands, in the clear or over TLS.
//
// It guarantees that a Conn returns requests in the order in which the client sent them
// and writes replies in the order in which they were given to it, that a pushed message
// never stands inside a reply, that malformed input ends the connection with the error
// that Redis gives, and that what clients send and don't read takes a bounded part of the
// node's memory (promises 8 and 9 of package fsm). Arguments never change after they were
// returned, so callers may keep them.
//
// Package server makes a Conn for each client. It decides what a request means: resp knows
// neither commands nor their state. A Conn belongs to one goroutine; its methods say which of
// them other goroutines may call.
//
// Data flows one way in, one way out:
//
//	socket -> requestReader (framer, redcon) -> Request
//	reply.Value -> encoder -> replyWriter -> stallConn -> socket
//
// Read conn.go first.
package resp
