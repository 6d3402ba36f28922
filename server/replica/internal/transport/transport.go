package transport

import (
	"cmp"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/readindex"
)

const (
	// messageBytes is how many bytes of entries a message carries, if there are more than consensus.EntriesPerMessage.
	messageBytes = 4 << 20
	// rpcTimeout is how long a message may take, or each rpcBuffer of a long one: raft writes it in such pieces.
	rpcTimeout = 5 * time.Second
	rpcBuffer  = 256 << 10
	// takeOverTimeout is how long a member has to answer that it takes over.
	takeOverTimeout = 500 * time.Millisecond
	// idleConnections is how many idle connections raft keeps to a member.
	idleConnections = 4
	// deferredMax is how many calls a probe may overtake.
	deferredMax = 64
)

var (
	errSilent   = errors.New("timed out waiting for data from the peer")
	errOldTerm  = errors.New("a newer term has begun")
	errHung     = errors.New("a write to the log is hung")
	errAbstains = errors.New("this node's raft log doesn't record its disk yet")
)

// Raft is what a Transport asks raft. A *consensus.Raft is one.
type Raft interface {
	LastIndex() uint64
	Term() uint64
	CommitIndex() uint64
	AppliedIndex() uint64
	IsLeader() bool
	IsLeaderIn(term uint64) bool
	Leader() string
	Member(id string) (consensus.Member, bool)
	Voters() (self bool, others []string)
}

// Config are the parts of a node that a Transport needs.
type Config struct {
	Node      string // its id
	Stream    raft.StreamLayer
	Raft      Raft
	Reads     *readindex.Barrier
	Progress  *Progress
	Log       raft.LogStore
	Snapshots raft.SnapshotStore
	Logger    hclog.Logger
	// Heartbeat is the followers' heartbeat timeout. If it is 0, probes don't time out.
	Heartbeat time.Duration
	// EntriesInFlight is how many entries a leader has uncommitted at a time; 0 is automatic.
	EntriesInFlight int
	// OnPipelineEnd is called when a member will be sent nothing until the log grows.
	OnPipelineEnd func()
	// Diverged is called if a leader contradicts an entry that this node has applied. Raft gets no more calls then. It may be nil.
	Diverged func(why error)
	Stop     <-chan struct{}

	// The rest may be nil.
	Abstains  func() bool                         // returns true while this node must neither vote nor begin an election
	Awaits    func(member string) bool            // returns true if a member's clients would gain by commit.go
	BatchVote func(vote func()) error             // see storage.Stores.BatchVote
	Voted     func(took time.Duration)            // is called for each vote that this node gets, before raft counts it
	Health    func() *health.State                // returns this node's health
	TermEnded func(term uint64, successor string) // is called for a heartbeat of the term after term, before raft gets it
}

// Transport is raft's transport. Run, RunElections, RunTrials and RunStallPolls must run while raft does.
type Transport struct {
	*raft.NetworkTransport
	Config
	pipelines     pipelines
	heartbeatPool *raft.NetworkTransport
	closeStream   func() error
	connectedAt   sync.Map // of time.Time, by raft.ServerID: see connectForHeartbeats

	closed     chan struct{} // closed by Close
	incoming   chan raft.RPC // from other nodes
	calls      chan raft.RPC // to raft
	heartbeats chan raft.RPC // that raft itself must answer
	answered   chan raft.RPC // heartbeats that have been answered, of capacity 1
	deferred   chan raft.RPC // that pass has taken in its search for probes

	newest   atomic.Pointer[health.Leadership] // see noteLeader
	compared position                          // the last entry that checkApplied has accepted; an idle leader names it again and again
	lateFor  map[string]uint64                 // by node, the last term for which its pre-vote came late; only Run uses it

	detector    detector
	candidacies chan func()   // to Run
	contacts    atomic.Uint64 // calls of leaders, heartbeats included
	deliveries  atomic.Uint64 // see Deliveries
	inflow      atomic.Uint64 // see Inflow
	early       atomic.Uint64 // see noteCommit
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// New returns a transport over the connections of a stream layer.
func New(c Config) *Transport {
	t := newTransport(c)
	s := stream{c.Stream, &t.inflow}
	conf := raft.NetworkTransportConfig{
		Logger: c.Logger, Stream: dialOnly{s, t.closed}, MaxPool: idleConnections, Timeout: rpcTimeout, MsgpackUseNewTimeFormat: true,
		// Each entry may have a message of its own, and one that only carries the commit index.
		MaxRPCsInFlight: 2*cmp.Or(c.EntriesInFlight, readAheadMax) + 1,
	}
	t.NetworkTransport, t.heartbeatPool = raft.NewNetworkTransportWithConfig(&conf), newHeartbeatPool(conf)
	t.closeStream = sync.OnceValue(s.Close)
	go t.accept(s)
	return t
}

func newTransport(c Config) *Transport {
	if c.Health == nil {
		c.Health = func() *health.State { return new(health.State) }
	}
	if c.Abstains == nil {
		c.Abstains = func() bool { return false }
	}
	return &Transport{
		Config: c, calls: make(chan raft.RPC), heartbeats: make(chan raft.RPC), answered: make(chan raft.RPC, 1),
		detector: detector{Detector: health.Detector{Node: c.Node, Heartbeat: c.Heartbeat}}, candidacies: make(chan func(), 1),
		deferred: make(chan raft.RPC, deferredMax), lateFor: map[string]uint64{}, incoming: make(chan raft.RPC), closed: make(chan struct{}),
	}
}

// AppendEntries sends one message and waits for its answer. If a message with entries fails, it is sent again once the
// member answers.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if isHeartbeat(args) {
		t.Reads.HoldBack(string(id), t.Stop)
	}
	if err := t.prepare(args); err != nil {
		return err
	}
	t.addChecksum(args)
	send := func() error { return t.append(id, target, args, resp) }
	err := retryIdle(send)
	if err != nil && !isHeartbeat(args) && t.awaitMember(string(id), args.Term) {
		err = retryIdle(send)
	}
	return err
}

func (t *Transport) append(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	pool := t.NetworkTransport
	if isHeartbeat(args) {
		pool = t.heartbeatPool
	}
	number, sent := t.Reads.Next(), time.Now()
	err := pool.AppendEntries(id, target, args, resp)
	if err == nil {
		t.acknowledge(string(id), number, args, resp)
		if isHeartbeat(args) {
			t.Progress.noteRoundTrip(string(id), time.Since(sent))
		}
	} else {
		t.Progress.fail(string(id), err)
	}
	return err
}

// acknowledge reports the answer to a message whose number was taken before it was sent.
func (t *Transport) acknowledge(id string, number uint64, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
	if resp.Term > args.Term {
		t.Progress.refused(id) // raft ignores the term in the answer to a heartbeat, so a call in awaitMember must fetch it
	}
	if !resp.Success || resp.Term != args.Term {
		return
	}
	t.Reads.Acknowledge(id, args.Term, number)
	t.Progress.Update(id, args.Term, lastOf(args))
}

// isHeartbeat returns true for a message that only shows that the leader is there.
func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return args.PrevLogEntry == 0 && len(args.Entries) == 0
}

// lastOf returns the index of the last entry that a member has for certain if it accepts the message.
func lastOf(args *raft.AppendEntriesRequest) uint64 {
	if n := len(args.Entries); n > 0 {
		return args.Entries[n-1].Index
	}
	return args.PrevLogEntry
}

// prepare completes a message of raft.
//
// Raft reads its commit index after it has chosen the entries, and a member applies that to its whole log, also to entries
// of an older leader behind those of the message. So the commit index is limited to the last entry of the message.
//
// Entries that were read after a newer leader has replaced a part of this log must not follow older ones: a member that took
// both would seem to have all of the newer leader's. Nothing is replaced before the newer term is known.
func (t *Transport) prepare(args *raft.AppendEntriesRequest) error {
	if t.Health().Hung {
		return errHung
	}
	t.noteLeader(t.Node, args.Term)
	t.fill(args)
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, lastOf(args))
	if len(args.Entries) > 0 && t.Raft.Term() != args.Term {
		return errOldTerm
	}
	return nil
}

// fill adds entries to a message that has consensus.EntriesPerMessage, up to messageBytes. So a member that was away for a
// moment, or has a slow network, gets all that it lacks at once. Raft continues behind the last entry of the message.
func (t *Transport) fill(args *raft.AppendEntriesRequest) {
	n := len(args.Entries)
	if n < consensus.EntriesPerMessage {
		return
	}
	bytes := 0
	for _, e := range args.Entries {
		bytes += len(e.Data)
	}
	last := t.Raft.LastIndex()
	for index := args.Entries[n-1].Index + 1; index <= last; index++ {
		e := new(raft.Log)
		if err := t.Log.GetLog(index, e); err != nil {
			break // compacted or unreadable: raft itself reads it next, and reports the error
		}
		bytes += len(e.Data)
		if bytes > messageBytes {
			break
		}
		args.Entries = append(args.Entries, e)
	}
}

// TimeoutNow asks a member to take over. It waits takeOverTimeout at most, since raft accepts no commands meanwhile.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress,
	args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	done := make(chan error, 1)
	go func() { done <- t.NetworkTransport.TimeoutNow(id, target, args, new(raft.TimeoutNowResponse)) }()
	select {
	case err := <-done:
		return err
	case <-time.After(takeOverTimeout):
		return errSilent
	}
}

// InstallSnapshot sends a snapshot. If that fails, it returns once the member answers, and raft sends the newest snapshot.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress,
	args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	t.Progress.beginSnapshot(string(id), args.LastLogIndex)
	err := t.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
	if err == nil && resp.Success {
		t.Progress.Update(string(id), args.Term, args.LastLogIndex)
	}
	t.Progress.endSnapshot(string(id))
	if err != nil {
		t.awaitMember(string(id), args.Term)
	}
	return err
}

// AppendEntriesPipeline opens a pipeline to a member: see parallel.go.
func (t *Transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := t.NetworkTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	p := newPipeline(t, string(id), inner)
	t.pipelines.add(p)
	return p, nil
}
