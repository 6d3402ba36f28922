package producer

import (
	"time"

	"github.com/redfence/redfence/fsm"
)

// Take returns the next batch for a route, or nil if there is none or if room is less than fsm.BatchBytes.
//
// Deprecated: Use [Producer.NextBatch].
func (p *Producer) Take(route Route, room int) *fsm.Batch {
	if room < fsm.BatchBytes {
		return nil
	}
	return p.NextBatch(route)
}

// Delay is an argument of DelayBatch.
//
// Deprecated: Package leader decides when an entry waits for more commands.
type Delay struct{}

// DelayBatch returns at once.
//
// Deprecated: See [Delay].
func (*Producer) DelayBatch(_, _ <-chan struct{}, _ time.Duration, _ *Delay) {}

// SkipSingleCaller does nothing.
//
// Deprecated: See [Delay].
func (*Producer) SkipSingleCaller() {}
