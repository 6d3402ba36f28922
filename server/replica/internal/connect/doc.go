// Package connect makes and accepts the connections between nodes, on one port for all purposes.
//
// A Port guarantees that both ends of a connection know each other's cluster, node and disk before anything else is read, and
// that a node of another cluster, with another disk or an incompatible version is refused with the reason (promise 4 of
// package fsm). If the cluster has a secret, both ends have proved before that they have it. A connection with a secret, or beyond
// loopback, has TLS. A Port finds a node wherever it has moved, as long as one of its addresses leads there.
//
// Package replica owns the port, and raft uses it as its stream layer. All methods may be called from any goroutine. Read
// port.go (accepting) first, then dial.go, prove.go, secure.go and anonymous.go.
package connect
