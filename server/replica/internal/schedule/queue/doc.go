// Package queue decides which commands of a node enter its next batch. Package schedule has the ordering contract.
//
// Read queue.go and gather.go first. flow.go shares the node among users, and order.go keeps the order of a key.
package queue
