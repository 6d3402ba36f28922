package producer

import "github.com/redfence/redfence/fsm"

// Take returns the next batch for a route, or nil if there is none or if room is less than fsm.BatchBytes.
//
// Deprecated: Use [Producer.NextBatch].
func (p *Producer) Take(route Route, room int) *fsm.Batch {
	if room < fsm.BatchBytes {
		return nil
	}
	return p.NextBatch(route)
}
