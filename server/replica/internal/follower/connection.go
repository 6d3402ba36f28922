package follower

import (
	"bufio"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/wake"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// lostWait is how long a batch waits that the leader could not propose.
const lostWait = 20 * time.Millisecond

// connection is a connection to the leader. It is the producer's route while the leader serves on it.
type connection struct {
	*wire.Writer
	f       *Follower
	leader  string
	due     wake.Signal // the producer may have a batch
	asked   wake.Signal // a batch or a read was sent
	broken  chan struct{}
	serving atomic.Bool
	heard   atomic.Int64             // when the leader last sent anything, in the clock's elapsed time
	opened  chan wire.ProducerOpened // of capacity 1

	mu     sync.Mutex
	lastID uint64
	reads  map[uint64]chan *wire.ReadResult
	since  time.Duration // elapsed time since when there has always been an open read
	closed bool
}

// Notify tells the connection that there may be a batch to send.
func (c *connection) Notify() { c.due.Notify() }

// connect serves one connection until it breaks. It returns false if there was none.
func (f *Follower) connect(leader string) (connected bool, err error) {
	conn, version, err := f.dial(leader)
	if err != nil {
		return false, err
	}
	f.Counters.LinksMade.Add(1)
	c := &connection{
		Writer: wire.NewWriter(conn, version), f: f, leader: leader, due: wake.New(), broken: make(chan struct{}),
		opened: make(chan wire.ProducerOpened, 1), reads: map[uint64]chan *wire.ReadResult{}, asked: wake.New(),
	}
	f.setConnection(c)
	defer c.end()
	if f.Leader() != leader {
		return true, nil
	}
	go c.Run()
	go c.sendBatches()
	go c.watchAnswers()
	f.SendInfo()
	r := bufio.NewReaderSize(conn, 64<<10)
	for {
		m, err := wire.Receive(r, version)
		c.heard.Store(int64(f.Clock.Elapsed()))
		if err == nil {
			err = c.receive(m)
		}
		if err != nil {
			return true, err
		}
	}
}

// end ends the use of the connection. What was sent on it may have arrived.
func (c *connection) end() {
	c.f.setConnection(nil)
	c.serving.Store(false)
	c.f.Producer.ClearRoute(c)
	c.Close()
	close(c.broken)
	c.mu.Lock()
	c.closed = true
	reads := c.reads
	c.reads = nil
	c.mu.Unlock()
	for _, answer := range reads {
		answer <- nil
	}
}

func (c *connection) receive(m wire.Message) error {
	switch m := m.(type) {
	case wire.Serving:
		c.serve()
	case wire.Stopped:
		c.serving.Store(false)
		c.f.Producer.ClearRoute(c)
	case wire.Result:
		c.f.Producer.Resolve(m.BatchResult)
	case wire.Woken:
		c.f.Producer.Woken(m.Woken)
	case wire.Lost:
		c.f.Producer.Lost(c, m.Producer, m.Number, m.NotProposed)
		time.AfterFunc(lostWait, c.due.Notify) // the leader may go on leading: then nothing else wakes the sender
	case *wire.ReadResult:
		if answer := c.closeRead(m.ID); answer != nil {
			answer <- m
		}
	case wire.QueryNode:
		if len(m.Texts) != 1 {
			return wire.ErrMessage
		}
		c.Send(wire.NodeAnswer{Query: wire.Query{ID: m.ID, Texts: []string{c.f.AnswerQuery(m.Texts[0])}}})
	case wire.ClockQuery:
		c.Send(c.f.WallClock.Answer(m))
	case wire.AllAnswers:
		c.f.queries.Answered(m.Query)
	case *wire.Events:
		c.f.Events.ReceivedFromLeader(m, c.f.KeyEvents())
	case wire.ProducerOpened:
		select {
		case c.opened <- m:
		default: // nothing waits for it any more
		}
	default:
		return wire.ErrMessage
	}
	return nil
}

// serve is called when the leader begins to serve, perhaps in another term. Every batch without a result is sent again.
func (c *connection) serve() {
	c.serving.Store(true)
	c.f.Producer.ClearRoute(c)
	c.f.Producer.SetRoute(c)
	c.f.Serving()
}

// sendBatches sends the producer's batches. It closes a connection on which the leader leaves a batch or a read without an
// answer, so that they are sent again on another one.
func (c *connection) sendBatches() {
	check := time.NewTicker(health.CutOffAfter / 4)
	defer check.Stop()
	alive := time.NewTicker(wire.AliveInterval)
	defer alive.Stop()
	var batches health.Meter
	p := c.f.Producer
	for {
		select {
		case <-c.broken:
			return
		case <-c.due:
			runtime.Gosched() // callers that were just answered may have more for the same batch
			for b := p.NextBatch(c); b != nil; b = p.NextBatch(c) {
				c.Send(wire.Submit{Batch: b})
				c.asked.Notify()
			}
		case <-alive.C:
			c.Send(wire.Alive{})
		case <-check.C:
			now := c.f.Clock.Elapsed()
			pending, owed := p.Pending(c)
			if max(batches.StuckFor(now, pending, owed), min(c.readsOpenFor(now), c.silence())) > health.CutOffAfter {
				c.f.Log.Warn("forwarded commands timed out, reconnecting to the leader", "leader", c.leader)
				c.Close()
			} else if c.isAbandoned(now) {
				c.Close()
			}
		}
	}
}

// watchAnswers calls Unanswered until the connection breaks. No timer runs while nothing waits.
func (c *connection) watchAnswers() {
	asked := c.asked
	var check <-chan time.Time
	var since time.Time // when the wait began; the leader of an idle node was silent before
	for {
		select {
		case <-c.broken:
			return
		case <-asked:
			asked, check, since = nil, time.After(c.f.Patience()), time.Now()
			continue
		case <-check:
		}
		_, owed := c.f.Producer.Pending(c)
		switch left := c.f.Patience() - c.silence(); {
		case !owed && c.readsOpenFor(c.f.Clock.Elapsed()) == 0:
			asked, check = c.asked, nil
		case left > 0:
			check = time.After(left)
		default:
			c.f.Unanswered(c.leader)
			check = time.After(min(c.silence(), time.Since(since))) // it doubles: a leader that answers the probes is only slow
		}
	}
}

func (c *connection) silence() time.Duration {
	return c.f.Clock.Elapsed() - time.Duration(c.heard.Load())
}

// isAbandoned reports whether the leader has long been silent, to raft and on this connection. A command that is sent there would have an
// unknown outcome; without a connection it is certain that it was not executed.
func (c *connection) isAbandoned(now time.Duration) bool {
	return c.f.IsOutOfTouch() && now-time.Duration(c.heard.Load()) > health.SilenceMax
}

// openRead returns an id for a read, and the channel for its answer, which is nil if the connection is closed.
func (c *connection) openRead() (uint64, chan *wire.ReadResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return 0, nil
	}
	if len(c.reads) == 0 {
		c.since = c.f.Clock.Elapsed()
	}
	c.lastID++
	answer := make(chan *wire.ReadResult, 1)
	c.reads[c.lastID] = answer
	return c.lastID, answer
}

// closeRead forgets a read and returns its channel, nil if it is forgotten already.
func (c *connection) closeRead(id uint64) chan *wire.ReadResult {
	c.mu.Lock()
	defer c.mu.Unlock()
	answer := c.reads[id]
	delete(c.reads, id)
	return answer
}

// readsOpenFor returns how long there has always been an open read.
func (c *connection) readsOpenFor(now time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.reads) == 0 {
		return 0
	}
	return now - c.since
}
