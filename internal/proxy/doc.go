// Package proxy gives Redis clients one address, and fails over for them. While a quorum serves, each command runs once, in order, and
// gets its own reply.
//
// Each client has a session, and each session at most one link to a node. The commands that have arrived together are a round, and the
// session sends one round at a time. It holds the replies until the node has finished the round. So after a failure it can send the whole
// round again, and the state machine returns the cached replies of the commands that have run (fsm/stream.go). The node tells the session
// what another node must know of the connection (package relay), so the proxy interprets neither replies nor settings.
//
// The router chooses the node for all sessions. It suspects nodes by probes, not by slow commands. A wrong suspicion runs nothing twice,
// but it aborts WATCH and closes pinned connections. It uses only the nodes of one cluster, which package onecluster chooses at the start.
//
//	client -> session -> round -> link -> node
//	             ^
//	          router <- probes
//
// Read session.go first, then round.go, attempt.go and router.go. limits.go has all times and sizes.
package proxy
