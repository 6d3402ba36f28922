package producer

import (
	"crypto/rand"
	"encoding/binary"
	"time"

	"github.com/redfence/redfence/fsm"
)

// A VM that is rolled back with its memory keeps its producer id, and uses sequence numbers and request ids again. The leader answers such
// a batch with the cached replies of the former one, and the node's own state machine applies the former one while it catches up. Either
// would grant a lock that was never acquired. So each batch has a nonce, which its result repeats. A producer that sees a result which
// can't be its own drops its id.

// newNonce returns a number that isn't 0, and that differs after a rollback. The kernel reseeds its random source only if the hypervisor
// reports the rollback, so the nanoseconds of the clock are mixed in.
func newNonce() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it returns no error
	return max(1, binary.BigEndian.Uint64(b[:])^uint64(time.Now().UnixNano()))
}

// isForeign reports whether a result under the producer's id is that of a batch which it has no memory of. b is the batch in flight with
// the result's number, or nil. The lock is held.
func (p *Producer) isForeign(res *fsm.BatchResult, b *batch) bool {
	switch {
	case b == nil:
		return res.Sequence >= p.next
	case res.Status == fsm.Forgotten:
		return !b.retried // the first copy of a batch gets its replies
	}
	return res.Nonce != 0 && res.Nonce != b.nonce // a batch that was refused before it used its number has none
}

// dropReusedID ends all batches in flight with an unknown outcome, and asks for a new id. It unlocks p.mu.
func (p *Producer) dropReusedID() {
	for _, b := range p.inflight {
		b.exposed = true // it must not be sent again, since its waits may have foreign answers
	}
	p.dropID()
	if p.RolledBack != nil {
		p.RolledBack()
	}
}
