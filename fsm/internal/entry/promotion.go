package entry

import "cmp"

// Position identifies a command in an entry: the index of its batch, and its index in that batch.
type Position struct{ Batch, Command uint32 }

// Compare returns -1 if p is before q, 0 if they are equal, and 1 if p is after q.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Batch, q.Batch), cmp.Compare(p.Command, q.Command))
}

// Promotion runs a command right before an earlier one of its entry. Neither has a reply when the entry is proposed, so both orders
// are linearizable. The leader uses it to give one of several Redlock clients precedence on all seats.
//
// A promotion has no effect unless the entry executes the batches of both commands, or if the command would pass one that its client
// has in the same batch. The command's answer stays in its place.
type Promotion struct {
	From   Position
	Before Position
}

// arePromotionsValid returns true if each promotion of e moves one of its commands forward, and they are in the order of Before.
func arePromotionsValid(e *Entry) bool {
	exists := func(p Position) bool {
		return uint64(p.Batch) < uint64(len(e.Batches)) && uint64(p.Command) < uint64(len(e.Batches[p.Batch].Commands))
	}
	for i, p := range e.Promotions {
		if !exists(p.From) || !exists(p.Before) || p.Before.Compare(p.From) >= 0 || i > 0 && e.Promotions[i-1].Before.Compare(p.Before) > 0 {
			return false
		}
	}
	return true
}
