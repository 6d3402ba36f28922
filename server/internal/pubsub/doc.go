// Package pubsub delivers messages to the connections of one node that subscribe to
// channels, patterns, shard channels or events of locks.
//
// It guarantees that a subscriber gets each message that is published after its confirmation
// was sent, in the order of publication, or is disconnected, that publishing never waits for a
// client, and that matching names against patterns takes a bounded time, since the state
// machine waits for it (promise 8 of package fsm).
//
// Package server has one Broker, and a Subscriber for each connection. One goroutine at a
// time may publish; a Subscriber belongs to the owner of its connection. All other methods may
// be called from any goroutine. The package knows neither commands nor their state.
//
// Read broker.go first, then subscriber.go; locks.go and details.go are about LOCK.WATCH, index.go finds the patterns
// for a channel, and overrun.go bounds the work of an entry. cursor.go and fence.go let a proxy's subscribers move between nodes.
package pubsub
