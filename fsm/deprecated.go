package fsm

import (
	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/fsm/internal/number"
)

// Names of release 0.1.0. CHANGELOG.md lists those that could not be kept.

// BirthRecord is what a cluster is bootstrapped with.
//
// Deprecated: Use [BootstrapRecord].
type BirthRecord = BootstrapRecord

// WaitingOrigin is a producer for which commands wait.
//
// Deprecated: Use [WaitingProducer].
type WaitingOrigin = WaitingProducer

const (
	// Deprecated: Use [Bootstrap].
	Birth = Bootstrap
	// Deprecated: Use [OpenProducer].
	OpenOrigin = OpenProducer
	// Deprecated: Use [CachedBatches].
	KeptNumbers = CachedBatches
	// Deprecated: Use [CachedBytes].
	KeptBytes = CachedBytes
	// Deprecated: Use [CachedReplyMax].
	KeptReplyMax = CachedReplyMax
	// Deprecated: Use [CachedWoken].
	KeptWoken = CachedWoken
	// Deprecated: Use [ReservationKept].
	OfferKept = ReservationKept
)

var (
	// Deprecated: Use [ErrDeferred].
	ErrPutOff = ErrDeferred
	// Deprecated: Use [Reserved].
	Offered = Reserved
)

// PutOff reports whether an answer is [ErrDeferred].
//
// Deprecated: Use [Deferred], which a script that returns the same error can't mislead.
func PutOff(a *Answer) bool { return a.Value.IsError() && a.Value.Str == ErrDeferred.Str }

// IsOffered reports whether an answer is a reservation.
//
// Deprecated: Use [IsReserved].
func IsOffered(a *Answer) bool { return IsReserved(a) }

// KeptReplies returns the number of cached replies to commands that waited.
//
// Deprecated: Use [State.CachedReplies].
func (s *State) KeptReplies() int { return s.CachedReplies() }

// WaitingOrigins returns the producers for which commands wait, by id.
//
// Deprecated: Use [State.WaitingProducers].
func (s *State) WaitingOrigins() []WaitingProducer { return s.WaitingProducers() }

// ParseCursor parses a cursor of SCAN.
//
// Deprecated: The state machine parses cursors itself.
func ParseCursor(s string) (uint64, bool) { return number.ParseCursor(s) }

// AppendCommand appends the encoding of a command to b.
//
// Deprecated: Use [AppendBatch].
func AppendCommand(b []byte, c *Command) []byte { return entry.AppendCommand(b, c) }

// DecodeCommand decodes what AppendCommand wrote. It returns [ErrCorrupt] for anything else.
//
// Deprecated: Use [DecodeBatch].
func DecodeCommand(data []byte) (*Command, error) { return entry.DecodeCommand(data) }

// DecodeEntry decodes an entry of any version that this binary reads. The error is [ErrCorrupt] or a [*VersionError].
//
// Deprecated: [State.Apply] decodes entries itself.
func DecodeEntry(data []byte) (*Entry, error) { return entry.Decode(data, new(entry.Arena)) }
