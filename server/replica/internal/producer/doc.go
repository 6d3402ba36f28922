// Package producer brings the commands of a node's clients into the log, exactly once whatever happens to the leader.
//
// A Producer is one start of a node as a source of numbered batches, like an idempotent producer of Kafka. It gathers what
// all clients have sent, numbers the batches, sends them to the present leader, and sends them again until it knows their
// results. It guarantees that a command runs at most once, that an error without ErrUnknownOutcome means that it never ran
// and never will, and that the commands of one call run in their order (promise 6 of package fsm). Package schedule decides which
// commands travel together, and states the order between calls.
//
// Package replica passes commands to Execute and Block, from any number of goroutines, and results to Resolve. The leader's
// side is a Route: it takes the batches. Read execute.go first, then producer.go.
//
// # Exactly once
//
// An entry opens each producer. The producer numbers its batches 1, 2, 3, ..., and the state machine executes batch n only if n-1 was the
// last one. A batch with an older number gets its cached replies. So a batch can be sent to any leader any number of times, and runs once
// and in order. A promoted command (entry.Promotion) runs only in the entry that executes its batch, and doesn't run again in its own
// place.
//
// A producer without a certain result sends the same batch again. When the client has waited too long, the producer sends the number as a
// cancellation. The result is the cached replies if the batch was executed; otherwise the state machine records that it never will be. So
// a client gets CLUSTERDOWN only if its command certainly did not run, and "ERR outcome unknown" if that can't be known in time.
//
// The outcome is also unknown if a cached reply was dropped, or was too large to cache. If a node dies, its clients lose their
// connections and don't know the outcome of the commands in flight, as with any server. rollback.go covers a node that reuses
// sequence numbers.
package producer
