// Package redlockcompat is what clients of Redis, and Redlock libraries among
// them, expect of a server beyond plain commands: what a seat is called, and
// what the handshakes of drivers look at before they send a first lock.
//
// It promises nothing but constants and pure functions: no socket, no clock, no
// state, no raft. Package server uses it when it speaks to a driver.
//
// The logic of seats is elsewhere. fsm/seats.go decides who holds a lock, and with which token. Package
// server/replica/internal/schedule/rounds orders the votes of competing clients, so that one of them wins a majority.
//
// Read identity.go first, then seats.go.
package redlockcompat
