// Package producer brings the commands of a node's clients into the log, exactly once whatever happens to the leader.
//
// A Producer is one start of a node as a source of numbered batches, like an idempotent producer of Kafka. It gathers what
// all clients have sent, numbers the batches, sends them to the present leader, and sends them again until it knows their
// results. It guarantees that a command runs at most once, that an error without ErrUnknownOutcome means that it never ran
// and never will, and that the commands of one call run in their order (promise 6 of package fsm). Calls that name the same key
// keep their order, too, within the limits that order.go gives. Otherwise users take turns, and light commands overtake heavy ones.
//
// Package replica passes commands to Execute and Block, from any number of goroutines, and results to Resolve. The leader's
// side is a Route: it takes the batches. Read execute.go first, then producer.go; gather.go and flow.go decide which
// commands travel together.
package producer
