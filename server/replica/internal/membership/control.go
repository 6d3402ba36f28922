package membership

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/connect"
	"github.com/redfence/redfence/server/replica/internal/hashcheck"
	"github.com/redfence/redfence/server/replica/internal/leader"
	"github.com/redfence/redfence/server/replica/internal/producer"
	"github.com/redfence/redfence/server/replica/internal/readindex"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/peers"
)

const (
	// controlTimeout is how long a control request may take.
	controlTimeout = 3 * time.Second
	// retryWait is the pause before a request is sent again.
	retryWait = 20 * time.Millisecond
)

// Control requests between nodes.
const (
	opState    = "state"    // describe yourself
	opInit     = "init"     // see Init
	opCreate   = "create"   // bootstrap the cluster for another node's Init
	opPrepare  = "prepare"  // become one of these initial members
	opBegin    = "go"       // all initial members are prepared: begin
	opJoin     = "join"     // add this node
	opRemove   = "remove"   // remove a member
	opTransfer = "transfer" // transfer leadership to a member
	opReached  = "reached"  // return the index of an entry that covers all acknowledged ones
	opRefused  = "beside"   // one of us has refused the other: ask me back
	opReach    = "reach"    // find out whether you reach these members
	opHash     = "hash"     // see hashcheck.Request
)

// request is a control request.
type request struct {
	Op             string
	Cluster        string                  `json:",omitempty"`
	Seats          uint8                   `json:",omitempty"`
	InitialMembers map[string]peers.Record `json:"Founders,omitempty"`
	TokenFloor     uint64                  `json:"Tokens,omitempty"` // of the new cluster
	Member         fsm.Member              // the node that asks
	Version        wire.Version            `json:"Speaks,omitempty"` // of that node
	Node           string                  `json:",omitempty"`       // to be removed, or to lead
	Nodes          []string                `json:",omitempty"`       // to be reached
	Hash           hashcheck.Request       `json:",omitzero"`
	Searches       bool                    `json:",omitempty"` // the node that asks runs raft and has no leader
	Invites        bool                    `json:",omitempty"` // the node that asks was recovered: see invite.go
	YourDisk       string                  `json:",omitempty"` // of the node that gets a protest: see strangers.go
	Padding        string                  `json:",omitempty"` // the answer repeats it

	foreign bool // it comes from a node of another cluster
	created bool // its execution has created the cluster
}

// waitsForDisks returns true if a request is answered after several fsyncs, and a retry would not help.
func (r *request) waitsForDisks() bool {
	return r.Op == opPrepare || r.Op == opCreate || r.changesRoles()
}

// changesRoles returns true for a removal or a transfer. Sent again, the one would be refused because of itself, and the other would move
// leadership twice.
func (r *request) changesRoles() bool { return r.Op == opRemove || r.Op == opTransfer }

// answer is the answer to a request. Every answer describes the node that gives it.
type answer struct {
	Error            string `json:",omitempty"`
	Node             string
	Disk             string
	Cluster          string
	Phase            peers.Phase
	Seats            uint8
	Configured       []string                `json:"Line,omitempty"` // nodes of its --cluster line
	Leader           string                  `json:",omitempty"`
	LeaderAddrs      []string                `json:"Place,omitempty"`
	Members          map[string]peers.Record `json:",omitempty"`
	Applied          uint64                  `json:",omitempty"` // index of the last entry that it has applied
	Version          wire.Version            `json:"Speaks,omitempty"`
	TokenFloor       uint64                  `json:"Tokens,omitempty"` // of its cluster, or that a new cluster should have
	Wall             int64                   `json:",omitempty"`       // its wall clock, until it has agreed to a bootstrap
	ConfiguredFloor  uint64                  `json:",omitempty"`       // its --token-floor, for the same time
	Process          string                  `json:",omitempty"`       // random, another one at each start
	ReplacedClusters []string                `json:"Ended,omitempty"`  // clusters that an operator gave up for this one
	Active           bool                    `json:"Runs,omitempty"`   // it takes part in its cluster, or tries to
	You              knowledge               // about the node that asks
	Removed          bool                    `json:",omitempty"` // the node that asks is no member; only a leader says so
	SlowDisk         bool                    `json:",omitempty"` // see Hooks.HasSlowDisk
	InvitedBy        string                  `json:",omitempty"` // the address of a recovered node that invites it
	AwaitsInit       bool                    `json:",omitempty"` // see Config.AwaitsInit
	Created          bool                    `json:",omitempty"` // the request has created the cluster
	Hash             hashcheck.Answer        `json:",omitzero"`
	Padding          string                  `json:",omitempty"`
}

// unansweredError is returned if a request was sent and got no answer: it may have been executed.
type unansweredError struct{ error }

func (e *unansweredError) Unwrap() error { return e.error }

// ask sends a request to a node at an address; node is "" if any node there will do. If that node returns an error, ask returns
// its answer, too.
func (m *Manager) ask(node, addr string, r *request) (*answer, error) {
	return m.askWithin(controlTimeout, node, addr, r)
}

func (m *Manager) askWithin(limit time.Duration, node, addr string, r *request) (*answer, error) {
	return m.askUntil(m.Context, limit, node, addr, r)
}

// askUntil is ask with a limit for the dial and for the answer. The answer to a request that waits for disks may take until ctx ends.
func (m *Manager) askUntil(ctx context.Context, limit time.Duration, node, addr string, r *request) (*answer, error) {
	dial, cancel := context.WithTimeout(m.Context, limit)
	defer cancel()
	conn, err := m.Port.DialControl(dial, node, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if r.waitsForDisks() {
		limit += diskWaitMax
		defer context.AfterFunc(ctx, func() { conn.Close() })()
	}
	conn.SetDeadline(time.Now().Add(limit))
	stranger := m.IsStrangerAt(addr)
	r.Version = m.Version
	told := *r
	if stranger {
		told.Member.Disk, told.YourDisk = "", ""
	}
	if err := wire.WriteRequest(conn, &told); err != nil {
		return nil, err
	}
	a := new(answer)
	if err := wire.ReadControl(conn, a); err != nil {
		return nil, &unansweredError{err}
	}
	if stranger {
		a.Disk = ""
	}
	if stranger && a.Cluster == m.Self.Get().Cluster && len(m.Peers.All()) > 1 {
		return nil, fmt.Errorf("%s has not proved that it is a member", connect.NodeAt(node, addr))
	}
	if a.Error != "" {
		return a, errors.New(a.Error)
	}
	return a, nil
}

// askLeader has the leader execute a request, whether that is this node or another one. If another node returns an error, its
// answer is returned, too. Without a leader until ctx ends the error is producer.ErrNoLeader. If a removal or a transfer gets no
// answer by then, the error is producer.ErrUnknownOutcome.
func (m *Manager) askLeader(ctx context.Context, r *request) (*answer, error) {
	for began := time.Now(); ; {
		if err := m.executeUntil(ctx, r); !errors.Is(err, readindex.ErrNotLeader) {
			return m.describe(), err
		}
		leader := m.Raft.Leader()
		for _, addr := range m.Peers.Addresses(leader) {
			a, err := m.askLeaderAt(ctx, leader, addr, *r)
			if err == nil || a != nil && a.Error != readindex.ErrNotLeader.Error() {
				return a, err
			}
			if unanswered := (*unansweredError)(nil); r.changesRoles() && errors.As(err, &unanswered) {
				return nil, producer.ErrUnknownOutcome
			}
		}
		sleep.For(retryWait, ctx.Done())
		if ctx.Err() != nil || leader == "" && time.Since(began) > m.NoLeaderWait+2*m.transferTimeout() {
			return nil, producer.ErrNoLeader
		}
	}
}

// askLeaderAt sends a request to one address of the leader. It stops waiting for the answer to opReached once another node leads, since
// a subscription would otherwise wait controlTimeout for a leader that hangs.
func (m *Manager) askLeaderAt(ctx context.Context, leader, addr string, r request) (*answer, error) {
	if r.Op != opReached {
		return m.askUntil(ctx, controlTimeout, leader, addr, &r)
	}
	var a *answer
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		a, err = m.askUntil(ctx, controlTimeout, leader, addr, &r)
	}()
	for sleep.For(retryWait, done) {
		if now := m.Raft.Leader(); now != "" && now != leader {
			return nil, readindex.ErrNotLeader
		}
	}
	return a, err
}

// executeUntil is execute, but ceases to wait for a removal or a transfer when ctx ends. That goes on, as it would at another node.
func (m *Manager) executeUntil(ctx context.Context, r *request) error {
	if !r.changesRoles() || m.Leader.Term() == nil {
		return m.execute(r)
	}
	result := make(chan error, 1)
	go func() { result <- m.execute(r) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return producer.ErrUnknownOutcome
	}
}

// ServeControl answers the request on a connection.
func (m *Manager) ServeControl(conn net.Conn) {
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(2 * controlTimeout))
	r := new(request)
	if err := wire.ReadControl(conn, r); err != nil {
		return
	}
	r.foreign = m.Port.IsForeign(conn)
	if connect.IsStranger(conn) {
		_ = wire.WriteAnswer(conn, m.answerStranger(r)) // the other node notices a missing answer
		return
	}
	err := m.execute(r)
	a := m.describeTo(&r.Member)
	a.Padding, a.Created = r.Padding, r.created
	if r.Searches && m.Peers.Match(r.Member.Node, r.Member.Disk) == peers.SameDisk {
		m.Leader.NoteSearch(r.Member.Node)
	} else if r.Searches && m.Raft.Leader() == "" {
		m.askBack(r) // it may not know yet that it has a vote, and then makes no call that this node would refuse
	}
	if r.Op == opHash && r.Cluster == a.Cluster {
		a.Hash = m.AnswerHash(r.Hash)
	}
	if err != nil {
		a.Error = err.Error()
	}
	conn.SetDeadline(time.Now().Add(controlTimeout))
	_ = wire.WriteAnswer(conn, a) // the other node notices a missing answer
}

// execute executes a request.
func (m *Manager) execute(r *request) (err error) {
	switch r.Op {
	case opState, opHash:
		m.noteAddress(&r.Member)
		if r.Invites {
			m.invitation.Store(&invitation{r.Member.Raft, time.Now()})
		}
		return nil
	case opInit:
		r.created, err = m.Init(m.Context)
		return err
	case opCreate:
		r.created, err = m.create()
		return err
	case opPrepare:
		return m.prepare(r)
	case opBegin:
		return m.beginBootstrap(r)
	case opJoin:
		return m.add(r)
	case opRemove:
		return m.remove(r.Node)
	case opTransfer:
		return m.transfer(r.Node)
	case opReach:
		return m.reach(r.Nodes)
	case opRefused:
		m.askBack(r)
		return nil
	case opReached:
		if r.foreign { // it has no use for an index of this log: see isServing
			return m.ConfirmLeader(m.Context)
		}
		return m.Confirm(m.Context)
	}
	return fmt.Errorf("unknown request %q", r.Op)
}

// noteAddress records the address that a member gives itself.
func (m *Manager) noteAddress(r *fsm.Member) {
	if r.Node == "" || m.Peers.Match(r.Node, r.Disk) != peers.SameDisk || m.Peers.IsGiven(r.Node, r.Raft) {
		return
	}
	m.Peers.NoteAddress(r.Node, r.Raft)
	if m.Leader.Term() != nil {
		m.MemberInfo(*r)
	}
}

// describe returns an answer that describes this node.
func (m *Manager) describe() *answer {
	id := m.Self.Get()
	a := &answer{
		Node: id.Node, Disk: id.Disk, Cluster: id.Cluster, Phase: id.Phase, Seats: m.Seats, Members: m.Peers.All(),
		Applied: m.State.Applied(), Version: m.Version, Process: m.process, ReplacedClusters: id.ReplacedClusters, TokenFloor: id.TokenFloor,
	}
	a.Active, a.SlowDisk = m.Raft.HasStarted() && !m.IsHalted(), m.HasSlowDisk()
	if a.TokenFloor == 0 && !id.Phase.HasCluster() {
		a.TokenFloor, _ = m.tokenFloor() // another node's clock may be right
		a.Wall, a.ConfiguredFloor = m.Wall(), m.Config.TokenFloor
	}
	if id.Cluster != "" {
		a.Seats = id.Seats
	}
	a.Configured, a.InvitedBy, a.AwaitsInit = sortedKeys(m.Configured), m.invitedBy(), m.AwaitsInit
	if leader := m.Raft.Leader(); leader != "" && !m.IsHung() {
		a.Leader, a.LeaderAddrs = leader, m.Peers.Addresses(leader)
	}
	return a
}

// describeTo is describe with what this node knows of the one that asks.
func (m *Manager) describeTo(r *fsm.Member) *answer {
	a := m.describe()
	a.You = m.knows(r)
	a.Removed = r.Node != "" && m.Leader.Term() != nil && !m.isMember(r.Node)
	return a
}

// Reached returns an index that covers every entry that any node had acknowledged before the call. The error is
// producer.ErrNoLeader.
func (m *Manager) Reached(ctx context.Context) (uint64, error) {
	a, err := m.askLeader(ctx, &request{Op: opReached})
	if err != nil {
		return 0, err
	}
	return a.Applied, nil
}

// AskHash sends a request of the hash check to a member. It returns an empty answer unless that comes from the member's disk on record.
func (m *Manager) AskHash(node string, r hashcheck.Request) hashcheck.Answer {
	for _, addr := range m.Peers.Addresses(node) {
		a, err := m.ask(node, addr, &request{Op: opHash, Cluster: m.Self.Get().Cluster, Hash: r})
		if err == nil && m.Peers.Match(node, a.Disk) == peers.SameDisk {
			return a.Hash
		}
	}
	return hashcheck.Answer{}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// propose proposes an entry in a term.
func propose(t *leader.Term, e fsm.Entry) error {
	_, err := t.Propose(e)
	return err
}
