// Package waits keeps the asynchronous lock waits of a connection (LOCK.ACQUIRE ... ASYNC), and their notices until LOCK.POLL takes them.
//
// To the state machine such a wait is the same as a blocking one. The difference is that the node never takes the reservation: the client
// does, by another acquire. So a notice may be late or lost without harm, and a paused client holds no lock.
package waits
