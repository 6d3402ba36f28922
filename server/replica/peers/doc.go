// Package peers records which node this is and which other nodes it knows, in two small files of the data directory.
//
// It guarantees that what a node has told others about itself is on disk before they hear it: the id of its disk, its
// cluster, and each producer epoch. A disk that was emptied has another id, so that the node can't vote as if it
// remembered (promise 4 of package fsm; docs/format.md lists the files).
//
// Package replica calls it, from any goroutine. Read identity.go first, then store.go.
package peers
