package membership

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/server/replica/internal/connect"
	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/disks"
	"github.com/redfence/redfence/server/replica/internal/hashcheck"
	"github.com/redfence/redfence/server/replica/internal/leader"
	"github.com/redfence/redfence/server/replica/internal/readindex"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
	"github.com/redfence/redfence/server/replica/internal/transport"
	"github.com/redfence/redfence/server/replica/internal/wake"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
)

// aliveWithin is how recently a member must have answered to count as alive.
const aliveWithin = leader.SilenceMax

// Config has the settings of a Manager, and what it needs of its node.
type Config struct {
	Record     fsm.Member        // of this node, without its disk
	Configured map[string]string // addresses of the --cluster line by node id
	Join       string            // address of a member, "" if none is given
	AwaitsInit bool              // see init.go
	Seats      uint8             // 0 fits any cluster
	TokenFloor uint64            // see TokenFloor
	Wall       func() int64
	Version    wire.Version
	Disk       storage.Disk
	History    storage.History // at the start

	// NoLeaderWait limits a request's wait for a leader, beside the time of two leadership transfers.
	NoLeaderWait time.Duration

	Self     *peers.Self
	Peers    *peers.Store
	Disks    *disks.Log
	Port     *connect.Port
	Raft     *consensus.Raft
	Reads    *readindex.Barrier
	State    *statemachine.Machine
	Progress *transport.Progress
	Leader   *leader.Leader
	Log      *slog.Logger
	Limiter  *ratelog.Limiter
	Context  context.Context // ends when the node begins to close
	Spawn    func(func())    // starts a goroutine of the node

	Hooks
}

// Hooks are functions of the node.
type Hooks struct {
	// HasLeader returns true while a leader serves this node.
	HasLeader func() bool
	// ServedBy returns the leader that serves this node, "" if there is none.
	ServedBy func() string
	// Confirm returns nil if this node leads, with the confirmation of a majority, and has applied every acknowledged entry.
	Confirm func(context.Context) error
	// ConfirmLeader is Confirm without the wait for entries, which may depend on the followers' disks.
	ConfirmLeader func(context.Context) error
	// Halt ends the service of this node for a reason, and IsHalted returns true after that.
	Halt     func(reason error)
	IsHalted func() bool
	// AnswerHash answers a member's request of the hash check.
	AnswerHash func(hashcheck.Request) hashcheck.Answer
	// IsHung returns true while raft waits for a hung disk, and notices no change of the leader.
	IsHung func() bool
	// HasSlowDisk returns true if this node's writes have been slow lately, but don't hang.
	HasSlowDisk func() bool
	// TransferTimeout returns how long a leadership transfer may take.
	TransferTimeout func() time.Duration
	// OnChange is replica.Config.OnMembersChanged.
	OnChange func(event, object, addr string)
	// Fatal ends the node.
	Fatal func(error)
}

// Manager manages the membership of one node.
type Manager struct {
	Config
	process string // random, another one at each start

	mu     sync.Mutex
	news   map[string]fsm.Member // records that members have sent and that are not compared with the state machine's yet
	due    wake.Signal           // Reconcile has something to do
	unseen wake.Signal           // an unknown node has connected

	entering  chan struct{} // see lockEntry
	begin     chan struct{} // closed when raft may start
	beginOnce sync.Once
	changing  chan struct{} // has an element while a node is added or removed
	editing   chan struct{} // see edit
	visiting  sync.Mutex    // held while this node asks back a node that refuses it

	invitation atomic.Pointer[invitation]
	proven     atomic.Pointer[string] // the last address at which a stranger has named this node's disk

	diagnosis
	removed atomic.Bool // a leader says that this node is no member
}

// New returns a manager.
func New(c Config) *Manager {
	return &Manager{
		Config: c, process: peers.RandomID(), news: map[string]fsm.Member{}, due: wake.New(), unseen: wake.New(),
		entering: make(chan struct{}, 1), begin: make(chan struct{}), changing: make(chan struct{}, 1), editing: make(chan struct{}, 1),
	}
}

// OwnRecord returns this node's record for the other members.
func (m *Manager) OwnRecord() fsm.Member {
	r := m.Record
	r.Disk = m.Self.Get().Disk
	return r
}

// LogIgnoredSettings logs the settings for a first start that have no effect any more.
func (m *Manager) LogIgnoredSettings() {
	id := m.Self.Get()
	if m.Join != "" {
		m.Log.Info("--join is ignored: this directory belongs to a cluster", "cluster", id.Cluster)
	}
	members := m.Peers.All()
	for node := range m.Configured {
		if _, ok := members[node]; !ok && len(members) > 0 {
			m.Log.Warn("ignoring a node in --cluster that is not a member of the cluster",
				"named", node, "cluster", id.Cluster)
		}
	}
}

// edit runs a change of the members' votes or records when no other one runs. So no promotion comes between a demotion and the record of
// the new disk, and what a change has checked holds until it is committed.
func (m *Manager) edit(t *leader.Term, change func() error) error {
	select {
	case m.editing <- struct{}{}:
		defer func() { <-m.editing }()
		return change()
	case <-t.Ended():
		return raft.ErrNotLeader
	}
}

// isMember returns true if the state machine has a node as a member.
func (m *Manager) isMember(node string) (is bool) {
	m.State.View(func(s *fsm.State) { membership := s.Membership(); is = membership.Has(node) })
	return is
}

// HasVote returns true if this node has a vote with its present disk.
//
// A node that has lost its disk reads the log from the beginning, and first finds configurations from before the loss, in which it has
// a vote. The leader takes that vote away before it records the new disk. So a configuration counts only where the state machine has
// that record. A node that is being removed sees it in raft's latest configuration alone, which may never be committed here.
func (m *Manager) HasVote() bool {
	votes, _ := m.Raft.Voters()
	own := m.OwnRecord()
	m.State.View(func(s *fsm.State) {
		votes = votes && slices.Contains(s.Membership().Voters, own.Node) &&
			slices.ContainsFunc(s.Members(), func(r fsm.Member) bool { return r.Node == own.Node && r.Disk == own.Disk })
	})
	return votes
}

// isRemoved returns true if this node is no member any more. One that was removed while it was down is still a member in its
// own log, until a leader says otherwise.
func (m *Manager) isRemoved() bool {
	members := m.Raft.Members()
	return m.removed.Load() || len(members) > 0 && !slices.ContainsFunc(members, func(x consensus.Member) bool { return x.ID == m.Record.Node })
}

// warn logs a warning, with the same reason at most once in ratelog.RepeatMax.
func (m *Manager) warn(msg, reason string) {
	if m.Limiter.Allow(msg+reason, ratelog.RepeatMax) {
		m.Log.Warn(msg, "reason", reason)
	}
}
