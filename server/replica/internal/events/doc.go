// Package events delivers the events of the state machine to a node's subscribers, and from the leader to the other nodes.
//
// A Stream guarantees that subscribers get each event once, in the order of the log (promise 6 of package fsm). A follower's own
// state machine applies an entry only when the next one tells it of the commit, up to a second later. So the leader also sends
// the events, and a stream takes them from whoever has them first. A Recent has the last ones for a node that begins to listen.
//
// Package replica and its packages call both, from any goroutine.
package events
