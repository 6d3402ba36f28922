package tracking

const (
	// KeysMax bounds the keys in the table (tracking-table-max-keys in Redis).
	KeysMax = 1_000_000
	// StepsMax is how many pushes and prefixes the events of one log entry may take together,
	// some half a second. The state machine waits meanwhile. Beyond it all clients are told that
	// everything has changed.
	StepsMax = 1 << 22
	// PushSteps is what it takes to push an invalidation, in prefixes.
	PushSteps = 16
	// KeysAtOnce is how many keys are added or removed before the table is free for the state
	// machine again.
	KeysAtOnce = 256

	// tableBytesMax bounds what those keys take, with the clients that have them.
	tableBytesMax = 256 << 20
	// entryOverhead is what a key, or a client that has it, is taken to cost beside the name.
	entryOverhead = 128
	// deferredMax and deferredBytesMax bound the invalidations that wait behind one reply.
	deferredMax      = 1_000
	deferredBytesMax = 64 << 10
	// prefixesMax and prefixBytesMax bound the prefixes of one client.
	prefixesMax    = 128
	prefixBytesMax = 16 << 10
)
