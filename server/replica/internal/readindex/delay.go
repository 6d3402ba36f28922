package readindex

import "time"

// A round of heartbeats costs every node more than the answer to a read. Clients that send the next read as soon as they
// have their answer would cause a round for the first of them alone. So the next round waits until as many reads have
// arrived as the last one confirmed. The delay backs off when reads turn out to be independent.

const (
	// delayMax is how long a round waits for more reads.
	delayMax = 2 * time.Millisecond
	// skippedRounds is for how many rounds there is no delay after one that waited in vain.
	skippedRounds = 4
)

// delay is the batching delay of the rounds. The barrier's lock guards it.
type delay struct {
	expected int  // reads that were confirmed last, and those that waited then
	target   int  // while it is above 0, no round begins for fewer reads
	waited   bool // the last round waited for more reads
	skip     int  // number of rounds that begin without a delay
}

// confirmed reports how many reads were confirmed, and how many others wait. If there are others, clients send their
// reads independently of each other, and a delay is of no use.
func (d *delay) confirmed(reads, others int) {
	if reads == 0 {
		return
	}
	d.expected = reads + others
	if d.waited && others > 0 {
		d.skip = skippedRounds
	}
	d.waited = false
}

// isOver returns true if a round may begin for so many waiting reads.
func (d *delay) isOver(waiting int) bool {
	if waiting >= d.target {
		d.target = 0
	}
	return d.target == 0
}

// begin returns true if the next round should wait for more reads than there are.
func (d *delay) begin(waiting int) bool {
	switch {
	case d.expected <= waiting:
		d.waited = d.expected > 1
	case d.skip > 0:
		d.skip--
	default:
		d.target, d.waited = d.expected, true
	}
	d.expected = 0
	return d.target > 0
}

// wait waits until the expected reads have arrived, at most delayMax.
func (b *Barrier) wait(stop <-chan struct{}) {
	b.mu.Lock()
	waits := b.delay.begin(len(b.waiting))
	b.mu.Unlock()
	if !waits {
		return
	}
	timer := time.NewTimer(delayMax)
	defer timer.Stop()
	select {
	case <-b.due:
	case <-timer.C:
	case <-stop:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.delay.target = 0
}
