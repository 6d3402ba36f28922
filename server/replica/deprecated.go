package replica

import (
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/memory"
	"github.com/redfence/redfence/server/replica/raftmetrics"
	"github.com/redfence/redfence/server/replica/storage"
)

// Names of release 0.1.0.

type (
	// Deprecated: Use [memory.Budget].
	Budget = memory.Budget
	// Deprecated: Use [memory.Share].
	Share = memory.Share
	// Deprecated: Use [storage.Memory].
	Memory = storage.Memory
)

// Deprecated: Use [memory.Free].
const ReplyFree = memory.Free

var (
	// Deprecated: Use [memory.ErrFull].
	ErrRepliesFull = memory.ErrFull
	// Deprecated: Use [raftmetrics.NewSink].
	PrometheusSink = raftmetrics.NewSink
)

// NewBudget returns a budget of limit bytes.
//
// Deprecated: Use [memory.NewBudget].
func NewBudget(limit int64) *memory.Budget { return memory.NewBudget(limit) }

// Footprint returns about how many bytes of this process a reply takes.
//
// Deprecated: Use [memory.OfValue].
func Footprint(v *reply.Value) int64 { return memory.OfValue(v) }

// NewMemory returns an empty disk in memory.
//
// Deprecated: Use [storage.NewMemory].
func NewMemory() *storage.Memory { return storage.NewMemory() }
