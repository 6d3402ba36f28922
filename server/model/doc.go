// Package model has locks and members as operators see them, in the terminal and in the web console. It decodes the replies of LOCK.INFO,
// LOCK.LIST, SESSION.LIST and REDFENCE STATUS, and decides the state of a lock, the role of a member, and whether Lua rounds a token.
// It also finds deadlocks, and matches names against a search. Its strings are users' text: the caller escapes them.
package model
