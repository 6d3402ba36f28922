package producer

import (
	"runtime"
	"time"
)

// Clients that send the next command as soon as they have their answer tend to split into two groups. While the commands of
// one group are in an entry, those of the other wait for the next one, and each waits for two commits. To keep the clients in
// one group, the next batch waits until as many callers are back as the last one answered (group commit).
//
// Only callers of the shared port count. Those of seats wait for other nodes, too, so the leader waits for them.

const (
	// returnMax is how long the next batch waits for callers that have taken their answers: as long as the last commit took,
	// but no longer than this. Sixty-four clients that are answered together need more than half a millisecond.
	returnMax = 2 * time.Millisecond
	// readMax is how long it waits until all callers have taken their answers. On a busy machine that takes a while.
	readMax = 8 * time.Millisecond
	// skippedBatches is how many batches don't wait after one for which less than half of the callers came.
	skippedBatches = 4
)

// batching is how many callers are expected. The producer's lock guards it.
type batching struct {
	expected int // callers that were answered last, and those that waited then
	target   int // while it is above 0, fewer callers don't notify the route
}

// answered reports that callers are about to get their answers while others wait.
func (b *batching) answered(callers, others int) {
	if b.expected == 0 {
		b.expected = others
	}
	b.expected += callers
}

// isOver returns true if the route should be notified of so many callers.
func (b *batching) isOver(callers int) bool {
	if callers >= b.target {
		b.target = 0
	}
	return b.target == 0
}

// beginWait returns how many of the expected callers are missing, and how many wait. Until they are complete, or endWait is
// called, a new caller doesn't notify the route.
func (p *Producer) beginWait() (missing, waiting int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	waiting = p.callers()
	missing = p.batching.expected - waiting
	p.batching.target, p.batching.expected = p.batching.expected, 0
	if missing <= 0 {
		p.batching.target = 0
	}
	return missing, waiting
}

// SkipSingleCaller makes the next DelayBatch return at once if only one caller is expected. A route calls it if no other commands
// would share the entry.
func (p *Producer) SkipSingleCaller() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.batching.expected == 1 {
		p.batching.expected = 0
	}
}

// isComplete returns true if the expected callers wait.
func (p *Producer) isComplete() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.batching.target == 0
}

// endWait ends the wait and returns how many callers are missing. It notifies the route, which may be another one by now and
// doesn't know of the callers that came meanwhile.
func (p *Producer) endWait() (missing int) {
	p.mu.Lock()
	missing = p.batching.target - p.callers()
	p.batching.target = 0
	p.mu.Unlock()
	p.notify()
	return missing
}

// Delay records whether it pays to wait for callers. Callers that did not come in time are not waited for, for some batches,
// unless they came only a little late, as on a busy machine: without a wait they would stay two groups. Its zero value is
// ready for use by one goroutine.
type Delay struct {
	skip    int  // number of batches that don't wait
	missed  int  // callers that were missing when the last batch was made
	retry   bool // it waits again because the last ones came late
	retried bool // and the next ones came late again
}

// began takes the number of callers that wait when the last batch has its result.
func (d *Delay) began(waiting int) {
	if d.missed > 0 && waiting > d.missed/2 && d.skip > 0 && !d.retried {
		d.skip, d.retry = 0, true
	}
	d.missed = 0
}

// ended takes the result of a wait for missing callers, of which some are still missing.
func (d *Delay) ended(missing, still int) {
	late := still > missing/2
	d.retried, d.retry = late && d.retry, false
	if late {
		d.skip, d.missed = skippedBatches, still
	}
}

// isSkipped returns true if the next batch doesn't wait.
func (d *Delay) isSkipped() bool {
	if d.skip == 0 {
		return false
	}
	d.skip--
	d.retried = d.retried && d.skip > 0
	return true
}

// DelayBatch waits until as many callers wait as the last batch answered. It waits as long as the last commit took at
// most. On a busy machine it takes a while until all callers have read their answers, and about as long again until their
// clients react: that time is added. It looks again when notified receives, and returns when over is closed.
func (p *Producer) DelayBatch(notified, over <-chan struct{}, commit time.Duration, d *Delay) {
	missing, waiting := p.beginWait()
	d.began(waiting)
	if missing <= 0 {
		return
	}
	if d.isSkipped() {
		d.missed = p.endWait()
		runtime.Gosched() // callers that were just answered may have more for the same entry
		return
	}
	timer := time.NewTimer(readMax)
	defer timer.Stop()
	began, haveRead, still := time.Now(), false, 0
	for !p.isComplete() {
		if !haveRead && p.unread.Load() <= 0 {
			haveRead = true
			timer.Reset(min(commit, returnMax) + min(2*time.Since(began), 2*returnMax))
		}
		select {
		case <-notified:
			continue
		case <-timer.C:
		case <-over:
		}
		still = p.endWait()
	}
	d.ended(missing, still)
}

// received is called by each caller that has taken its result. The last one wakes DelayBatch.
func (p *Producer) received() {
	if p.unread.Add(-1) == 0 {
		p.notify()
	}
}
