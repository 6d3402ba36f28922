// Package closing names why and when a client connection is closed.
package closing

import "sync/atomic"

// Reason says why a connection is closed.
type Reason struct {
	Label string // in the log and in redfence_connections_closed_total
	// Dropped means that the client is still there and not at fault. Its ephemeral locks keep their leases, so that it can take them over
	// to another connection.
	Dropped bool
}

// All lists the reasons.
var All []*Reason

func reason(label string, dropped bool) *Reason {
	All = append(All, &Reason{label, dropped})
	return All[len(All)-1]
}

// The reasons, which docs/operations.md#closed-connections explains.
var (
	Client           = reason("client", false)
	IdleTimeout      = reason("idle_timeout", false)
	WriteFailed      = reason("write_failed", false)
	ProtocolError    = reason("protocol_error", false)
	TLSHandshake     = reason("tls_handshake", false)
	AccessRevoked    = reason("access_revoked", false)
	LoginUnconfirmed = reason("login_unconfirmed", false)
	MaxClients       = reason("maxclients", false)
	Killed           = reason("killed", false)
	Shutdown         = reason("shutdown", false)
	Panic            = reason("panic", false)
	Evicted          = reason("evicted", true)
	Unavailable      = reason("node_unavailable", true)
	RoleChanged      = reason("role_changed", true)
	MissedEvents     = reason("missed_events", true)
)

// Mode says how much a connection finishes before it is closed.
type Mode int

const (
	// AfterCommand writes the replies that are due and executes no further command. Only the connection's own goroutine may use it.
	AfterCommand Mode = iota
	// AfterPipeline executes the requests that were read, and reads no more.
	AfterPipeline
	// Now closes the socket and discards unwritten replies.
	Now
)

// State records that a connection is closing. It is safe for concurrent use.
type State struct {
	reason           atomic.Pointer[Reason]
	stopped, dropped atomic.Bool
}

// Set records a decision to close. The first reason is kept, and the effects of all decisions add up.
func (s *State) Set(why *Reason, mode Mode) {
	if why.Dropped {
		s.dropped.Store(true)
	}
	if mode == AfterCommand {
		s.stopped.Store(true)
	}
	s.reason.CompareAndSwap(nil, why)
}

// Reason returns the first reason, or nil if the connection stays open.
func (s *State) Reason() *Reason { return s.reason.Load() }

// Stopped reports whether the connection executes no further command.
func (s *State) Stopped() bool { return s.stopped.Load() }

// Dropped reports whether any of the reasons is Reason.Dropped.
func (s *State) Dropped() bool { return s.dropped.Load() }
