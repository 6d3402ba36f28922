package fsm

import (
	"strings"

	"github.com/tidwall/btree"
)

// producer is one boot of a node. It sends batches with sequence numbers, so that each batch runs exactly once. Entries and
// batches call it an origin.
type producer struct {
	id         uint64 // index of the entry that opened it
	node       string
	disk       string
	epoch      uint64          // rises with every start of the node: see Open.Boot
	lastNumber uint64          // the last sequence number that was executed or cancelled
	cached     []cachedReplies // of the numbers lastNumber-len(cached)+1 to lastNumber
	cachedSize int             // bytes of the cached replies
	deferred   deferredKeys

	waiting   *btree.Map[uint64, *waiter] // by request id
	woken     *btree.Map[uint64, Answer]  // cached replies to commands that waited, by request id
	wokenSize int                         // bytes of them
}

func newProducer(id uint64, node, disk string, epoch uint64) *producer {
	return &producer{
		id: id, node: node, disk: disk, epoch: epoch, deferred: deferredKeys{},
		waiting: new(btree.Map[uint64, *waiter]), woken: new(btree.Map[uint64, Answer]),
	}
}

// cachedReplies are the result of a batch, for the case that its producer sends it again.
type cachedReplies struct {
	status  BatchStatus
	nonce   uint64
	answers []Answer
	size    int
}

// openProducer makes a node's boot a producer and returns its id. It returns 0 and changes nothing if the node is no member, if
// the epoch isn't above the known one of the same disk, or if the disk isn't the member's: the message is an old one, or comes
// from a process that must not write.
func (s *State) openProducer(o *Open, index uint64) uint64 {
	if !s.voters.Has(o.Node) {
		return 0
	}
	known := s.producers[o.Node]
	if known != nil && known.disk == o.Disk && o.Epoch <= known.epoch {
		return 0
	}
	if m := s.members[o.Node]; m != nil && m.Disk != "" && m.Disk != o.Disk {
		return 0
	}
	if known != nil {
		s.loseWaits(known)
		delete(s.producersByID, known.id)
	}
	fresh := newProducer(index, strings.Clone(o.Node), strings.Clone(o.Disk), o.Epoch)
	s.producers[fresh.node] = fresh
	s.producersByID[index] = fresh
	return index
}

// runBatch executes b, the n-th batch of its entry, if it is its producer's next, and otherwise returns what is known of its number.
//
// A late batch is refused. The leader that stamped its entry had lost its term when the entry was appended, so the stamp
// doesn't move the lease clock: a lease would begin at the time of the entry before, and end early.
func (s *State) runBatch(b *Batch, n int, c *call, pr *promoter, late bool) BatchResult {
	res := BatchResult{Producer: b.Producer, Sequence: b.Sequence}
	if late {
		res.Status = Refused
		return res
	}
	p := s.producersByID[b.Producer]
	if p == nil {
		res.Status = Closed
		return res
	}
	if b.Sequence <= p.lastNumber+1 {
		// A batch with a later number is refused and changes nothing: it comes again, behind the one that is missing.
		s.acknowledgeRequests(p, b.AckedRequests)
	}
	switch {
	case b.Sequence <= p.lastNumber:
		k := p.cachedResult(b.Sequence)
		res.Status, res.Answers, res.Nonce = k.status, k.answers, k.nonce
	case b.Sequence > p.lastNumber+1:
		res.Status = Refused
	case b.Cancel:
		res.Status, res.Nonce = Cancelled, b.Nonce
		p.cache(cachedReplies{status: Cancelled, nonce: b.Nonce})
	default:
		res.Answers, res.Nonce = s.runCommands(b, n, c, pr), b.Nonce
		p.cache(newCachedReplies(res.Answers, b.Nonce))
	}
	p.acknowledge(b.Acked)
	p.deferred.acknowledge(b.Acked)
	return res
}

// cachedResult returns the result of an earlier batch, Forgotten if it is no longer cached.
func (p *producer) cachedResult(number uint64) cachedReplies {
	oldest := p.lastNumber - uint64(len(p.cached)) + 1
	if number < oldest {
		return cachedReplies{status: Forgotten}
	}
	return p.cached[number-oldest]
}

// newCachedReplies returns the answers as they are cached. A reply above CachedReplyMax is replaced by "outcome unknown", which is
// the truth for a client that asks again.
func newCachedReplies(answers []Answer, nonce uint64) cachedReplies {
	k := cachedReplies{status: Done, nonce: nonce, answers: answers}
	for i := range answers {
		size := answers[i].Value.Size()
		if size > CachedReplyMax {
			if &k.answers[0] == &answers[0] {
				k.answers = append([]Answer(nil), answers...)
			}
			k.answers[i] = Answer{Value: ErrUnknownOutcome}
			size = ErrUnknownOutcome.Size()
		}
		k.size += size
	}
	return k
}

// cache adds the replies of the next sequence number, and drops the oldest ones above CachedBatches and CachedBytes.
func (p *producer) cache(k cachedReplies) {
	p.lastNumber++
	p.cached = append(p.cached, k)
	p.cachedSize += k.size
	for len(p.cached) > CachedBatches || p.cachedSize > CachedBytes {
		p.dropOldest()
	}
}

// acknowledge drops the cached replies up to a number: the producer has them.
func (p *producer) acknowledge(number uint64) {
	for len(p.cached) > 0 && p.lastNumber-uint64(len(p.cached))+1 <= number {
		p.dropOldest()
	}
}

func (p *producer) dropOldest() {
	p.cachedSize -= p.cached[0].size
	p.cached[0] = cachedReplies{}
	p.cached = p.cached[1:]
}

// recordMember stores what is known of a member, or deletes it if the member was removed.
func (s *State) recordMember(m *Member) {
	if m.Removed {
		s.forget(m.Node)
		return
	}
	c := Member{
		Node: strings.Clone(m.Node), Disk: strings.Clone(m.Disk), Raft: strings.Clone(m.Raft),
		Client: strings.Clone(m.Client), HTTP: strings.Clone(m.HTTP), Version: strings.Clone(m.Version),
	}
	for _, seat := range m.Seats {
		c.Seats = append(c.Seats, strings.Clone(seat))
	}
	if old := s.members[c.Node]; old != nil && old.Disk != c.Disk {
		// The node has come back with an empty disk: what it had in flight before ends here.
		s.forget(c.Node)
	}
	s.members[c.Node] = &c
}
