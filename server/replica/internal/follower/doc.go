// Package follower keeps a node's connection to the leader, over which batches and reads go out, and results and events come
// back.
//
// A Follower guarantees that the connection leads to the present leader as soon as raft knows it, and that a batch whose result
// stays out is sent again on another connection. It gives the batches of package producer a route.
//
// Package replica tells it who leads, and uses it for reads. All methods may be called from any goroutine. Read follower.go
// first, then connection.go.
package follower
