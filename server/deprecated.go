package server

import (
	"time"

	"github.com/redfence/redfence/server/pubsub"
	"github.com/redfence/redfence/server/resp"
	"github.com/redfence/redfence/server/tracking"
)

// Names of release 0.1.0. CHANGELOG.md lists those that could not be kept.

const (
	// Deprecated: Use [resp.BulkMax].
	BulkAnnouncedMax = resp.BulkMax
	// Deprecated: Use [resp.InputHeldMax].
	InputBytesMax = resp.InputHeldMax
	// Deprecated: Use [resp.ReadAheadMax].
	ReadAheadMax = resp.ReadAheadMax
	// Deprecated: Use [resp.UnreadMax].
	UnreadMax = resp.UnreadMax
	// Deprecated: Use [resp.UnreadSoftMax].
	UnreadSoftMax = resp.UnreadSoftMax
	// Deprecated: Use [resp.UnreadSoftTime].
	UnreadSoftTime = resp.UnreadSoftTime
	// Deprecated: Use [resp.PressedTimeout].
	PressedTimeout = resp.PressedTimeout
	// Deprecated: Use [pubsub.LockEventsKept].
	LockEventsKept = pubsub.LockEventsKept
	// Deprecated: Use [tracking.KeysMax].
	TrackedKeysMax = tracking.KeysMax
	// Deprecated: Use [FrontEndExecMax].
	EdgeExecMax = FrontEndExecMax
	// Deprecated: Use [FrontEndRepliesMax].
	EdgeRepliesMax = FrontEndRepliesMax
	// Deprecated: Use [LongRepliesMax].
	LongAnswersMax = LongRepliesMax
	// Deprecated: Use [BatchBytesMax].
	RunBytesMax = BatchBytesMax
	// Deprecated: Use [TurnWait].
	WalkWait = TurnWait
)

// Limits with their values in release 0.1.0.
//
// Deprecated: These limits are private to packages resp, pubsub and tracking.
const (
	InlineMax             = 64 << 10
	UnauthArgsMax         = 10
	UnauthBulkMax         = 16 << 10
	UnauthBytesMax        = 64 << 10
	ReadBufferMin         = 4 << 10
	ReadBufferKept        = 64 << 10
	RequestsMax           = 512
	WriteChunk            = 32 << 10
	WriteBufferKept       = 16 << 10
	UnreadTotalMax        = 256 << 20
	WriteTimeout          = time.Minute
	LockEventBytesMax     = 8 << 20
	TrackedHeldMax        = 1_000
	TrackedHeldBytesMax   = 64 << 10
	TrackedBytesMax       = 256 << 20
	TrackedPrefixesMax    = 128
	TrackedPrefixBytesMax = 16 << 10
)
