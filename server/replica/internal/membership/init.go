package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/server/replica/internal/producer"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// Nodes without data can't tell a first start from the loss of all disks, after which a new cluster would grant held locks. So a node
// with Config.AwaitsInit becomes an initial member only during a call of Init. A call that fails permits nothing later.

// errAwaitsInit means that all nodes of the --cluster line are without data, and wait for Init.
var errAwaitsInit = errors.New("no node of --cluster has data: if this is a new cluster, run redfence cluster init; " +
	"otherwise check the volumes and --data-dir, or restore a backup")

// Init creates the cluster of the --cluster line, and returns true once it has a quorum. If this node has a cluster with a quorum already,
// Init returns false. It fails if another node of the line has data or doesn't answer.
func (m *Manager) Init(ctx context.Context) (created bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, diskWaitMax) // a caller that gave up first would not learn that the cluster exists
	defer cancel()
	defer context.AfterFunc(m.Context, cancel)()
	created, err = m.create()
	if err != nil {
		return false, fmt.Errorf("can't create the cluster: %w", err)
	}
	if m.IsHalted() {
		return false, errors.New(errtext.InitHalted + ": see redfence status")
	}
	_, err = m.Reached(ctx)
	for created && errors.Is(err, producer.ErrNoLeader) && ctx.Err() == nil { // the caller doesn't ask again, and the first election may be slow
		_, err = m.Reached(ctx)
	}
	if err != nil {
		return false, fmt.Errorf("%s: %w", errtext.InitNoQuorum, m.WhyLeaderless())
	}
	return created, nil
}

// create bootstraps a cluster, unless this node has one. Only the first node by id initiates it, so two calls can't create two.
func (m *Manager) create() (created bool, err error) {
	defer m.lockEntry()()
	if m.Self.Get().Phase.HasCluster() || m.hasEntered() || len(m.Configured) == 0 && m.Join == "" {
		return false, nil
	}
	if m.Join != "" {
		return false, errors.New("this node has --join, and waits to be added to an existing cluster")
	}
	states, member, err := m.askCandidates()
	if member != "" {
		return false, fmt.Errorf("node %s %s once that has a quorum", member, errtext.InitMember)
	}
	if err != nil {
		return false, fmt.Errorf("all nodes of --cluster must answer: %w", err)
	}
	nodes := sortedKeys(states)
	if addr := invitationIn(nodes, states); addr != "" {
		return false, fmt.Errorf("the recovered node at %s %s", addr, errtext.InitRecovered)
	}
	if err := cmp.Or(checkLines(nodes, states), m.checkVersion(states[nodes[0]])); err != nil {
		return false, err
	}
	if nodes[0] != m.Record.Node {
		a, err := m.ask(nodes[0], m.Configured[nodes[0]], &request{Op: opCreate})
		return err == nil && a.Created, err
	}
	if _, err := m.initiate(nodes, states); err != nil {
		return false, err
	}
	m.OnChange("cluster.create", m.Self.Get().Cluster, "")
	m.noteEntered()
	return true, nil
}

// RequestInit calls Init on the node at the other end of a control connection.
func RequestInit(conn net.Conn) (created bool, err error) {
	conn.SetDeadline(time.Now().Add(controlTimeout + diskWaitMax))
	var a answer
	err = wire.WriteRequest(conn, &request{Op: opInit, Version: wire.Latest})
	if err == nil {
		err = wire.ReadControl(conn, &a)
	}
	switch {
	case err != nil:
		return false, err
	case a.Error != "":
		return false, errors.New(a.Error)
	}
	return a.Created, nil
}
