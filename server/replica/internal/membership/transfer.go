package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/leader"
	"github.com/redfence/redfence/server/replica/internal/producer"
	"github.com/redfence/redfence/server/replica/internal/readindex"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// A transfer has two steps: the successor writes the entries in flight, and then its term. Each gets the time of stepEntries entries, up to
// stepMax, beyond the usual timeout.
const (
	stepEntries = 4
	stepMax     = 12 * time.Second
)

// TransferError says why leadership was not transferred.
type TransferError struct{ reason string }

func (e *TransferError) Error() string { return e.reason }

// TransferLeadership transfers leadership to a member with a vote, or to the best one if node is empty; any
// node may be asked. It returns the new leader once that serves this node. The error is a *TransferError, producer.ErrNoLeader,
// or producer.ErrUnknownOutcome.
func (m *Manager) TransferLeadership(ctx context.Context, node string) (leader string, err error) {
	a, err := m.askLeader(ctx, &request{Op: opTransfer, Node: node})
	if err != nil {
		return "", transferError(a, err)
	}
	if a.Node == node {
		return node, nil // it led already
	}
	leader = m.awaitElected(ctx, a.Node)
	switch {
	case leader == "":
		return "", &TransferError{a.Node + " handed leadership over, and no other node serves yet: the status shows who leads"}
	case leader == a.Node:
		return "", &TransferError{leader + " was elected again: try again"}
	case node != "" && leader != node:
		return "", &TransferError{fmt.Sprintf("%s was elected in the place of %s: try again", leader, node)}
	}
	return leader, nil
}

// awaitElected returns the leader that serves this node after former has handed over, or "" if ctx ends first. That is former itself if
// its successor lost the election to it. Only a newer term tells this from a node that has yet to learn of the transfer.
func (m *Manager) awaitElected(ctx context.Context, former string) string {
	for term := m.Raft.Term(); ctx.Err() == nil; sleep.For(retryWait, ctx.Done()) {
		again := m.Raft.Term() > term && m.Raft.Leader() == former
		if leader := m.ServedBy(); leader != "" && (leader != former || again) {
			return leader
		}
	}
	return ""
}

// transferError returns the error of TransferLeadership for the result of askLeader. Errors of another node arrive as text.
func transferError(a *answer, err error) error {
	if a == nil || a.Error == "" || a.Error == producer.ErrUnknownOutcome.Error() {
		return err
	}
	return &TransferError{a.Error}
}

// transfer transfers leadership to a member, or to the best one if node is empty, if this node leads.
func (m *Manager) transfer(node string) error {
	t := m.Leader.Term()
	if t == nil {
		return readindex.ErrNotLeader
	}
	if node == m.Record.Node {
		return nil
	}
	_, others := m.Raft.Voters()
	switch {
	case len(others) == 0:
		return &TransferError{"there is no other voting member"}
	case node != "" && !slices.Contains(others, node):
		return &TransferError{fmt.Sprintf("%q is not a voting member", node)}
	case node != "" && !m.isAlive(t, node):
		return &TransferError{node + " does not answer the leader: redfence cluster status says why"}
	}
	began := time.Now()
	// A member that was asked in vain is asked again only after it has taken a new entry: see transport.Progress.
	if err := propose(t, fsm.Entry{Kind: fsm.Batches}); err != nil {
		if leader.IsEnded(err) {
			return readindex.ErrNotLeader
		}
		return &TransferError{err.Error()}
	}
	if node != "" && !m.awaitLog(t, node) {
		return &TransferError{fmt.Sprintf("no other node took over within %v: %s is behind", time.Since(began).Truncate(time.Second), node)}
	}
	// That entry has measured the disks that the transfer waits for.
	step := min(stepEntries*time.Since(began), stepMax)
	defer m.Raft.ExtendTransfers(step)()
	timeout := (m.transferTimeout() + 2*step).Round(time.Second)
	ctx, cancel := context.WithTimeout(m.Context, timeout)
	defer cancel()
	if err := m.Leader.HandOver(ctx, node); err != nil {
		return &TransferError{fmt.Sprintf("no other node took over within %v: %v", timeout, err)}
	}
	return nil
}

// awaitLog waits until a member has the entries that are committed now, or the term ends. It returns false after a timeout. Raft's own wait
// for that would hold up the clients.
func (m *Manager) awaitLog(t *leader.Term, node string) bool {
	ctx, cancel := m.WithDiskTimeout(m.Context, m.transferTimeout())
	defer cancel()
	for index := m.Raft.CommitIndex(); ctx.Err() == nil; {
		if p, _ := m.Progress.Member(node, t.Number); p.Index >= index || !sleep.For(retryWait, t.Ended()) {
			return true
		}
	}
	return false
}

func (m *Manager) transferTimeout() time.Duration { return m.TransferTimeout().Round(time.Second) }

// Reaches returns an error unless a member reaches all of some other ones. A leader asks before it hands over for a priority: behind a
// broken link the new leader would not serve the clients of another node.
func (m *Manager) Reaches(node string, others []string) error {
	err := errors.New("its address is unknown")
	for _, addr := range m.Peers.Addresses(node) {
		var a *answer
		a, err = m.askWithin(2*controlTimeout, node, addr, &request{Op: opReach, Nodes: others})
		if a != nil {
			break
		}
	}
	return err
}

// reach returns an error unless this node reaches all of some members, also with large packets.
func (m *Manager) reach(nodes []string) error {
	for _, node := range nodes {
		if m.askMember(node, wire.Padding()) == nil {
			return fmt.Errorf("it does not reach the raft port of %s", node)
		}
	}
	return nil
}
