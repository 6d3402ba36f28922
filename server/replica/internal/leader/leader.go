package leader

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/events"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/leaseclock"
	"github.com/redfence/redfence/server/replica/internal/producer"
	"github.com/redfence/redfence/server/replica/internal/readindex"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
	"github.com/redfence/redfence/server/replica/internal/transport"
	"github.com/redfence/redfence/server/replica/internal/wake"
	"github.com/redfence/redfence/server/replica/internal/wallclock"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// Config has the settings of a Leader, and what it needs of its node.
type Config struct {
	Node            string // its id
	Version         wire.Version
	EntriesInFlight int    // entries that are proposed and not yet applied; 0 is automatic: see package batching
	Priority        int    // a member with a higher one gets the leadership
	MemoryMax       uint64 // bytes of records, 0 for no limit
	ScriptBudget    uint64 // see fsm.Entry
	WallClock       *wallclock.Clock
	Seed            func() uint64
	ReadTimeout     time.Duration // of a follower's reads
	QueryTimeout    time.Duration // of a follower's question to all nodes

	Heartbeat time.Duration // after which a follower asks for votes

	Raft     *consensus.Raft
	Progress *transport.Progress
	Clock    *leaseclock.Clock
	State    *statemachine.Machine
	Producer *producer.Producer // of this node
	Replies  *memory.Budget
	Counters *counters.Counters
	Log      *slog.Logger
	Limiter  *ratelog.Limiter
	Context  context.Context // ends when the node begins to close

	Hooks
}

// Hooks are functions of the node.
type Hooks struct {
	// Read answers reads on this node.
	Read func(ctx context.Context, client *fsm.Client, cmds []fsm.Command, share *memory.Share) ([]fsm.Answer, error)
	// AnswerQuery answers a question for this node.
	AnswerQuery func(question string) string
	// CountsSubscribers returns true for a question about subscribers.
	CountsSubscribers func(question string) bool
	// Confirm returns nil once a majority has confirmed that this node leads.
	Confirm func(ctx context.Context) error
	// Cluster returns the record of a new cluster, or of its next fencing tokens, and false if none is due.
	Cluster func() (record fsm.BootstrapRecord, due bool)
	// MemberVersion returns the version of the protocol that a member has, and false while that isn't known.
	MemberVersion func(node string) (wire.Version, bool)
	// Serving is called when a term begins to serve, and Stopped when it no longer does.
	Serving func(*Term)
	Stopped func(*Term)
	// MemberInfo takes what a follower has told of itself.
	MemberInfo func(fsm.Member)
	// KeyEventsChanged is called when WantsKeyEvents may have changed.
	KeyEventsChanged func()
	// Reaches returns an error unless a member reaches all of some other ones.
	Reaches func(node string, others []string) error
}

// Leader is the part of a node that leads, if it does. Connections of followers stay open when it doesn't.
type Leader struct {
	Config
	role      sync.Mutex // the beginnings and the ends of service don't overlap
	serving   atomic.Pointer[Term]
	followers followers
	liveness  liveness
	ranking   health.Ranking
	recent    events.Recent
	queries   wire.Queries
	terms     ownTerms
	sampled   wake.Signal // a follower has sent its clocks
}

// New returns a leader without a term.
func New(c Config) *Leader {
	l := &Leader{Config: c, followers: newFollowers(), sampled: wake.New()}
	l.ranking.Update(c.Node, func(s *health.Standing) { s.Priority = c.Priority })
	return l
}

// Term returns the term in which this node leads and serves, or nil.
func (l *Leader) Term() *Term { return l.serving.Load() }

// Propose proposes an entry and waits until this node has applied it. The error is readindex.ErrNotLeader if this node doesn't
// lead.
func (l *Leader) Propose(e fsm.Entry) (*statemachine.Result, error) {
	t := l.serving.Load()
	if t == nil {
		return nil, readindex.ErrNotLeader
	}
	return t.Propose(e)
}

// serve begins to serve in a term. This node has applied its first entry.
func (l *Leader) serve(t *Term) {
	l.role.Lock()
	defer l.role.Unlock()
	if t.HasEnded() {
		return // raft took the leadership away while the first entry was on its way
	}
	l.liveness.begin(l.Clock.Elapsed())
	l.serving.Store(t)
	l.Log.Info("became leader", "term", t.Number)
	l.Hooks.Serving(t)
	l.Producer.SetRoute(t)
	for _, f := range l.followers.list() {
		f.Send(wire.Serving{Term: t.Number})
		f.queryClocks()
	}
	go l.endSilentWaits(t)
	go t.followClocks()
}

// Stop ends the service of a term, if it serves.
func (l *Leader) Stop(t *Term) {
	l.role.Lock()
	defer l.role.Unlock()
	if !l.serving.CompareAndSwap(t, nil) {
		return
	}
	l.Hooks.Stopped(t)
	l.recent.Clear()
	l.Producer.ClearRoute(t)
	l.Log.Info("no longer leader", "term", t.Number)
	for _, f := range l.followers.list() {
		f.Send(wire.Stopped{})
	}
}

// SendEvents sends the events of an entry with size bytes to the followers that listen. prev is the index of the entry before
// it that had events.
func (l *Leader) SendEvents(prev uint64, res *fsm.Result, keyEvents bool, size int) {
	if len(res.Events) > 0 && l.serving.Load() != nil {
		l.recent.Send(wire.Events{Prev: prev, Index: res.Index, KeyEvents: keyEvents, Events: res.Events}, size)
	}
}

// SendResult sends the result of a batch to the follower that has sent the batch.
func (l *Leader) SendResult(res *fsm.BatchResult) {
	if f := l.followers.ofProducer(res.Producer); f != nil {
		f.sendResult(res)
	}
}

// wokenMax is the largest answer of a command that waited which is sent to the client's node. That node makes a larger one
// itself once it learns of the commit; sent, it would be copied for each client.
const wokenMax = 64 << 10

// SendWoken sends the answer of a command that waited to the client's node. Instead of a large answer an empty entry follows,
// by which the node learns that it may make the answer itself.
func (l *Leader) SendWoken(w *fsm.Woken) {
	t := l.serving.Load()
	if t == nil {
		return
	}
	to := l.followers.ofNode(w.Node)
	if len(to) > 0 && w.Answer.Value.Size() > wokenMax {
		t.announceCommit()
		return
	}
	for _, f := range to {
		f.Send(wire.Woken{Woken: w})
	}
}
