// Package memory limits how much memory the replies of a node take, from the moment
// they are made until they are written to their clients.
//
// It guarantees that replies that can be made again take at most the limit of their
// Budget, that callers get room in the order in which they asked, and that a small
// reply never waits (promise 8 of package fsm). What it counts are estimates: see OfValue.
//
// Packages server and server/replica share one Budget per node. Every function may be
// called from any goroutine, except that a Share belongs to one goroutine at a time.
package memory
