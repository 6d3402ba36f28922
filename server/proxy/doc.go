// Package proxy gives Redis clients one address, and fails over for them. While a quorum serves, each command runs once, in order, and
// gets its own reply.
//
// Each client has a session, and each session at most one link to a node. The commands that have arrived together are a round, and the
// session sends one round at a time. It holds the replies until the node has finished the round. So after a failure it can send the whole
// round again, and the state machine returns the cached replies of the commands that have run (fsm/stream.go). The node tells the session
// what another node must know of the connection (package relay), so the proxy interprets neither replies nor settings.
//
//	client -> session -> round -> link -> node
//	             ^
//	          router <- probes
//
// Short writes of several sessions form one round, a flight, which one of them carries on its link (pool.go, flight.go). Equal ones for
// several seats are one command of it (group.go). The socket of a session that has ended serves the next one (spare.go).
//
// The router chooses the node for all sessions, among those of one cluster (package onecluster). The policy has four rules:
//
//  1. A move costs a client nothing. Subscriptions follow it, with every message once and in order, or else the connection closes
//     (subscription.go, guard.go). What can't follow stays on its node until that has clearly failed (pinned.go).
//  2. So the proxy leaves a node early, and for one reason: the node can't show that it reaches a quorum, and another can (decide.go).
//     A late command only causes that question. A link that is silent while its node answers is replaced (silence.go). After
//     a failed dial, only a new connection shows anything (dial.go).
//  3. A command that the proxy has read runs. Only waits end with their client. Writes to one key run in the order in which the proxy has
//     read them, and none waits for more than a few commits (order.go).
//  4. The proxy's own restart is no worse than that of Redis. It serves until its clients have left, invents no error, and leaves
//     ephemeral locks to their leases (Proxy.Shutdown).
//
// Read session.go first, then round.go, attempt.go and decide.go. limits.go has all times and sizes.
package proxy
