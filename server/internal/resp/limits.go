package resp

import "time"

// Limits of what is read.
const (
	// BulkMax is the longest argument that a client may announce, as in Redis
	// (proto-max-bulk-len). A command longer than fsm.CommandMax is skipped and refused.
	BulkMax = 512 << 20
	// InputHeldMax bounds Totals.InputHeld, so that unfinished commands of many clients
	// can't take the node's memory.
	InputHeldMax = 128 << 20
	// PipelinesMax is how much of InputHeldMax pipelines may take whose clients don't read
	// replies yet.
	PipelinesMax = InputHeldMax / 2
	// ReadAheadMax is how many bytes ReadAhead keeps.
	ReadAheadMax = 256 << 10

	// inlineMax bounds an inline command, and a line that announces a length.
	inlineMax = 64 << 10
	// unauthArgsMax, unauthBulkMax and unauthBytesMax bound a command before AUTH.
	unauthArgsMax  = 10
	unauthBulkMax  = 16 << 10
	unauthBytesMax = 64 << 10
	// requestsMax is how many requests of a pipeline are returned at once.
	requestsMax = 512
	// readBufferMin is the first size of a connection's read buffer. readBufferKept is the
	// most that an idle connection keeps.
	readBufferMin  = 4 << 10
	readBufferKept = 64 << 10
	// gatherMax is how many bytes of a pipeline are read before the first of them are executed, and gatherTime how long they may take to
	// arrive. While Totals.InputHeld is above gatherHeldMax only readBufferKept bytes are, which it doesn't count.
	gatherMax     = 1 << 20
	gatherTime    = 2 * time.Millisecond
	gatherHeldMax = 8 << 20
	// tlsRecordMax is the most that one read of a TLS connection returns.
	tlsRecordMax = 16 << 10
	// endCheckPeriod is how often ReadAhead checks whether the client has closed the
	// connection once ReadAheadMax bytes are read.
	endCheckPeriod = time.Second
)

// Limits of what is written.
const (
	// UnreadMax and UnreadSoftMax bound the bytes that wait for a client which doesn't read:
	// its connection is closed at once beyond the first, and after UnreadSoftTime beyond the
	// second.
	UnreadMax      = 64 << 20
	UnreadSoftMax  = 8 << 20
	UnreadSoftTime = time.Minute
	// unreadTotalMax bounds what waits for all clients of the node together.
	unreadTotalMax = 256 << 20

	// writeChunk is how many bytes of replies are gathered for one write.
	writeChunk = 32 << 10
	// writeBufferKept is the most that an idle connection keeps for its next replies.
	writeBufferKept = 16 << 10

	// PressedTimeout is how long a write may make no progress while other replies wait for
	// memory, and writeTimeout how long otherwise.
	PressedTimeout = 5 * time.Second
	writeTimeout   = time.Minute
	// stallTime is how long a write makes no progress before further requests of the client
	// are read.
	stallTime = 100 * time.Millisecond
)

// Limits of the TLS handshake.
const (
	// HandshakeTimeout is how long a client may take for the handshake.
	HandshakeTimeout = 10 * time.Second
	// plainErrorTime is how long a client that doesn't speak TLS may take to read why it is
	// refused.
	plainErrorTime = 100 * time.Millisecond
)

// discardedMax is how many bytes of replies are made for a client that has closed. The rest of its pipeline isn't executed: the
// replies would take memory from others.
const discardedMax = 1 << 20
