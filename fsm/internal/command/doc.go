// Package command is the command table: the name, arity, flags, keys, ACL categories and documentation of every command.
//
// It describes commands and runs none. The row of a command of the state machine stands beside its function, in package fsm or datatype,
// and is passed to NewTable. The rows of the commands that a node's front end answers are here, although package server has their
// handlers: the state machine can't import server, and needs these rows for the rules of users and for the errors that scripts get.
// For the same reason the table is part of the format, and a new command needs a rule.
//
// Read spec.go first, then table.go. access.go, keys.go and lock_channel.go decide what a user may run. Package fsm exports the names
// that the server needs.
package command
