// Package acl has the users of a cluster and what each may do, in the syntax of Redis's ACL.
//
// It guarantees that a User and a Users never change once they are made, so that the state machine can replace them while
// connections still read the old ones, and that the description of a user (User.String) makes the same user again. Equal rules
// give equal answers on every replica: the package reads no clock and no random source, and the categories of a command belong
// to the format of the log (see fsm/internal/command).
//
// Package fsm owns the Users of a cluster and checks commands that reach the state machine, in scripts as well. Package server
// logs clients in and checks all other commands. A test compares the package with a redis-server.
//
// Read user.go first, then selector.go (one set of rules) and check.go.
package acl
