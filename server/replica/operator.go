package replica

import (
	"context"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/replica/internal/connect"
	"github.com/redfence/redfence/server/replica/internal/leader"
	"github.com/redfence/redfence/server/replica/internal/membership"
	"github.com/redfence/redfence/server/secure"
)

// Errors of Remove and TransferLeadership.
type (
	// RemovalError says why a member was not removed.
	RemovalError = membership.RemovalError
	// TransferError says why leadership was not transferred.
	TransferError = membership.TransferError
)

// removalTime is how long a removal listens for the node that is to be removed.
const removalTime = 2 * leader.HandOverTimeout

// Init creates the cluster of Config.Cluster, and returns true once it has a quorum. It returns false if this node has a cluster with a
// quorum already. It fails if another node has data or doesn't answer.
func (n *Node) Init(ctx context.Context) (created bool, err error) {
	if !n.running.add() { // it may write to the data directory
		return false, ErrClosed
	}
	defer n.running.done()
	return n.members.Init(ctx)
}

// RequestInit calls Init on the node with the raft address addr. The caller has the cluster secrets, or a node's certificate, or both.
func RequestInit(ctx context.Context, addr string, secrets []string, id *secure.Identity) (created bool, err error) {
	conn, err := connect.DialAsOperator(ctx, addr, secrets, id)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return membership.RequestInit(conn)
}

// Remove removes a node from the cluster for good; any node may be asked. A node that runs is refused. The error is a
// *RemovalError, ErrNoLeader if there was no leader in time, or ErrUnknownOutcome.
func (n *Node) Remove(ctx context.Context, node string) error {
	if err := n.refusal(); err != nil {
		return err
	}
	ctx, cancel := n.members.WithDiskTimeout(ctx, n.cfg.NoLeaderWait+removalTime)
	defer cancel()
	return n.members.Remove(ctx, node)
}

// TransferLeadership transfers leadership to a member with a vote, or to the one that Handover chooses if node is empty; any node
// may be asked. It returns the new leader once that serves. The error is a *TransferError, ErrNoLeader if there was no leader in
// time, or ErrUnknownOutcome.
func (n *Node) TransferLeadership(ctx context.Context, node string) (newLeader string, err error) {
	if err := n.refusal(); err != nil {
		return "", err
	}
	ctx, cancel := n.members.WithDiskTimeout(ctx, n.cfg.NoLeaderWait+2*n.transferTimeout())
	defer cancel()
	return n.members.TransferLeadership(ctx, node)
}

// RaftAddr returns the address on which this node's raft port listens.
func (n *Node) RaftAddr() string { return n.port.Address() }

// TokenFloor returns the number above which this node would issue fencing tokens as a new leader: the last token that it has
// applied, or the floor by the cluster time and Config.TokenFloor.
func (n *Node) TokenFloor() uint64 {
	now, _ := n.wall.Now()
	floor, _ := membership.TokenFloor(now, n.cfg.TokenFloor) // 0 if the clock is not set
	n.state.View(func(s *fsm.State) { floor = max(floor, s.Tokens()) })
	return floor
}

// Snapshot takes a snapshot now.
func (n *Node) Snapshot() error { return n.snapshots.take() }

// Users returns the users of the cluster, as far as the node has applied the log.
func (n *Node) Users() *acl.Users { return n.state.Users() }

// HoldsEphemeral reports whether a connection holds an ephemeral lock or session, as far as the node has applied the log.
func (n *Node) HoldsEphemeral(connection uint64) (holds bool) {
	n.state.View(func(s *fsm.State) { holds = s.HoldsEphemeral(connection) })
	return holds
}

// StateHash returns a digest of the whole state, and the index of the last entry in it. Nodes with the same state have the same
// digest. It reads all records, while later entries are applied.
func (n *Node) StateHash() (index uint64, digest [32]byte) {
	snapshot := n.state.Capture()
	return snapshot.Index(), snapshot.Hash()
}
