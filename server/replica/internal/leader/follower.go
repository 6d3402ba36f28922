package leader

import (
	"bufio"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
	"github.com/redfence/redfence/server/replica/internal/wallclock"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

const (
	// batchesMax and readsMax limit what a follower may have open here. Our own nodes never send more: they wait for fsm.CachedBatches
	// at most, and may have the results of as many before this node. See Awaits.
	batchesMax = 2 * fsm.CachedBatches
	readsMax   = 100_000
	// answersPendingMax is how many bytes may wait for a slow follower before the answers to its reads wait, too, and go on
	// counting as replies of this node.
	answersPendingMax = 16 << 20
)

// follower is the connection of another node. It brings batches and reads, and takes results and events.
type follower struct {
	*wire.Writer
	l         *Leader
	node      string
	sample    atomic.Pointer[wallclock.Sample] // the latest
	batches   atomic.Int64                     // without a result
	reads     atomic.Int64
	keyEvents atomic.Bool // it wants KeyChanged events
}

// ServeFollower serves the connection of another node until it breaks.
func (l *Leader) ServeFollower(conn net.Conn, node string, version wire.Version) {
	f := &follower{Writer: wire.NewWriter(conn, version), l: l, node: node}
	l.followers.add(f)
	l.ranking.Update(node, func(s *health.Standing) { s.Connections++ })
	defer func() {
		l.ranking.Update(node, func(s *health.Standing) { s.Connections, s.Steady = s.Connections-1, false })
		l.followers.remove(f)
		l.recent.SetListening(f, false)
		f.Close()
		l.KeyEventsChanged()
	}()
	go f.Run()
	if t := l.serving.Load(); t != nil {
		f.Send(wire.Serving{Term: t.Number})
	}
	f.queryClocks()
	r := bufio.NewReaderSize(conn, 64<<10)
	for {
		m, err := wire.Receive(r, version)
		if err == nil {
			err = f.receive(m)
		}
		if errors.Is(err, wire.ErrMessage) {
			l.Log.Warn("closing follower connection after an invalid message", "node", node, "error", err)
		}
		if err != nil {
			return
		}
	}
}

func (f *follower) receive(m wire.Message) error {
	f.l.liveness.note(f.node, f.l.Clock.Elapsed())
	switch m := m.(type) {
	case wire.Alive:
		if f.l.Term() == nil { // else followClocks asks
			f.queryClocks()
		}
		return nil
	case wire.ClockAnswer:
		if f.sample.Swap(f.l.WallClock.Received(m)) == nil {
			f.queryClocks() // the first query could not tell the cluster time
		}
		f.l.sampled.Notify()
		return nil
	case wire.Submit:
		return f.submit(m.Batch)
	case *wire.Read:
		return f.read(m)
	case wire.OpenProducer:
		go f.openProducer(m)
		return nil
	case *wire.Info:
		return f.info(m)
	case wire.QueryAll:
		return f.query(m.Query)
	case wire.NodeAnswer:
		f.l.queries.Answered(m.Query)
		return nil
	}
	return wire.ErrMessage
}

func (f *follower) submit(b *fsm.Batch) error {
	if f.batches.Add(1) > batchesMax {
		return wire.ErrMessage
	}
	f.l.Counters.BatchesForwarded.Add(1)
	f.l.followers.setProducer(b.Producer, f)
	t := f.l.serving.Load()
	if t == nil {
		r := submittedBatch{batch: b, from: f}
		r.giveBack(neverProposed)
		return nil
	}
	t.submit(b, f)
	return nil
}

// giveBack tells the follower that there is no result for a batch. notProposed says that the batch is in no log, and never will be.
func (s *submittedBatch) giveBack(notProposed bool) {
	s.from.countResult()
	s.from.Send(wire.Lost{Producer: s.batch.Producer, Number: s.batch.Sequence, NotProposed: notProposed})
}

// sendResult sends the result of a batch.
func (f *follower) sendResult(res *fsm.BatchResult) {
	f.countResult()
	size := 0
	for i := range res.Answers {
		size += res.Answers[i].Value.Size()
	}
	if size > wire.MessageMax/2 {
		// It is too long for a message. The state machine caches such a reply as unknown, too.
		short := *res
		short.Answers = make([]fsm.Answer, len(res.Answers))
		for i := range short.Answers {
			short.Answers[i].Value = fsm.ErrUnknownOutcome
		}
		res = &short
	}
	f.Send(wire.Result{BatchResult: res})
}

// countResult counts the result of a batch. One that was submitted on an earlier connection doesn't count.
func (f *follower) countResult() {
	if f.batches.Add(-1) < 0 {
		f.batches.Add(1)
	}
}

func (f *follower) read(m *wire.Read) error {
	if !statemachine.OnlyReads(m.Commands, fsm.EntryVersion) || f.reads.Add(1) > readsMax {
		return wire.ErrMessage
	}
	go func() {
		defer f.reads.Add(-1)
		f.answer(m)
	}()
	return nil
}

// answer answers reads. The answers count as replies of this node until they are written.
func (f *follower) answer(m *wire.Read) {
	ctx, cancel := context.WithTimeout(f.l.Context, f.l.ReadTimeout)
	defer cancel()
	share := f.l.Replies.Share()
	share.SetUser(m.Client.User)
	defer share.Release()
	answers, err := f.l.Read(ctx, &m.Client, m.Commands, share)
	var room *statemachine.NoRoomError
	for errors.As(err, &room) {
		err = share.Wait(ctx, room.Size)
		if err == nil {
			answers, err = f.l.Read(ctx, &m.Client, m.Commands, share)
		}
	}
	res := &wire.ReadResult{ID: m.ID, OK: err == nil, Answers: answers}
	if errors.Is(err, memory.ErrFull) {
		res.OK, res.Answers = true, []fsm.Answer{{Value: fsm.ErrNoRoom}}
	}
	if share.Counts() && !f.WaitBelow(ctx, answersPendingMax) {
		res = &wire.ReadResult{ID: m.ID}
	}
	f.Send(res)
}

func (f *follower) openProducer(m wire.OpenProducer) {
	opened := wire.ProducerOpened{Epoch: m.Epoch}
	if applied, err := f.l.Propose(fsm.Entry{Kind: fsm.OpenProducer, Open: fsm.Open{Node: f.node, Disk: m.Disk, Epoch: m.Epoch}}); err == nil {
		opened.ID = applied.Producer
		if t := f.l.serving.Load(); t != nil {
			t.announceCommit() // a node that has started serves clients once it has applied the entry
		}
	}
	f.Send(opened)
}

func (f *follower) info(m *wire.Info) error {
	if m.Member.Node != f.node {
		return wire.ErrMessage
	}
	f.keyEvents.Store(m.KeyEvents)
	f.l.KeyEventsChanged()
	f.l.recent.SetListening(f, m.Listens)
	f.l.ranking.Update(f.node, func(s *health.Standing) { s.Priority, s.Unfit, s.Fault = m.Priority, m.Unfit, m.Fault })
	f.l.MemberInfo(m.Member)
	return nil
}

// Awaits returns true if a follower would gain by an early commit: it has batches without a result, and is distant. For a near one, the
// further message takes as long as it saves.
func (l *Leader) Awaits(node string) bool {
	t, open := l.serving.Load(), l.followers.openBatches(node)
	return t != nil && open > 0 && open <= fsm.CachedBatches && l.Progress.RoundTrip([]string{node}) >= time.Duration(t.distantFrom.Load())
}

// WantsKeyEvents returns true if a follower wants KeyChanged events.
func (l *Leader) WantsKeyEvents() bool {
	return slices.ContainsFunc(l.followers.list(), func(f *follower) bool { return f.keyEvents.Load() })
}

// followers are the open connections of other nodes.
type followers struct {
	mu         sync.Mutex
	all        map[*follower]bool
	byProducer map[uint64]*follower // the one that has sent a producer's last batch
}

func newFollowers() followers {
	return followers{all: map[*follower]bool{}, byProducer: map[uint64]*follower{}}
}

func (fs *followers) add(f *follower) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.all[f] = true
}

func (fs *followers) remove(f *follower) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	delete(fs.all, f)
	maps.DeleteFunc(fs.byProducer, func(_ uint64, other *follower) bool { return other == f })
}

func (fs *followers) setProducer(id uint64, f *follower) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.all[f] {
		fs.byProducer[id] = f
	}
}

func (fs *followers) ofProducer(id uint64) *follower {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.byProducer[id]
}

// ofNode returns the connections of a node. An old one may not have broken yet.
func (fs *followers) ofNode(node string) []*follower {
	return slices.DeleteFunc(fs.list(), func(f *follower) bool { return f.node != node })
}

// openBatches returns how many batches of a node have no result.
func (fs *followers) openBatches(node string) (open int64) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for f := range fs.all {
		if f.node == node {
			open = max(open, f.batches.Load())
		}
	}
	return open
}

func (fs *followers) list() []*follower {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return slices.Collect(maps.Keys(fs.all))
}
