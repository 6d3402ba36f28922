package connect

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/wire"
)

// nextAddressAfter is for how long only one of a node's addresses is tried.
const nextAddressAfter = 250 * time.Millisecond

var errClosed = errors.New("the port is closed")

// Refusal is the error of a dial if one of the two nodes refuses the other.
type Refusal struct {
	Node    string // "" if any node at Addr was wanted
	Addr    string
	Verdict byte
	ByUs    bool // this node refuses the other

	answered string // the id that the other end gave
}

func (r *Refusal) Error() string {
	if r.Verdict == wire.OtherNode {
		return fmt.Sprintf("dialed %s, but node %q answered: check --cluster, --raft-advertise, DNS, and any proxy between the nodes",
			NodeAt(r.Node, r.Addr), r.answered)
	}
	if r.ByUs {
		return fmt.Sprintf("%s is refused: %s", NodeAt(r.Node, r.Addr), wire.VerdictText(r.Verdict))
	}
	return fmt.Sprintf("%s refused this node: %s", NodeAt(r.Node, r.Addr), wire.VerdictText(r.Verdict))
}

// Is makes the refusal of a node whose raft doesn't run match syscall.ECONNREFUSED: for the other nodes it is as good as down.
func (r *Refusal) Is(target error) bool {
	return target == syscall.ECONNREFUSED && r.Verdict == wire.NotReady
}

// NodeAt describes a node in a message. A node that joins knows only the address of the other.
func NodeAt(node, addr string) string {
	if node == "" {
		return "the node at " + addr
	}
	return "node " + node + " at " + addr
}

// Dial connects raft to a node. It is part of raft.StreamLayer.
func (p *Port) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.Context, timeout)
	defer cancel()
	conn, _, err := p.DialNode(ctx, wire.ForRaft, string(address))
	if err != nil {
		return nil, err
	}
	return p.whileCounted(conn), nil
}

// DialNode connects to a node at any of its addresses, and returns the version of the connection. An address that the node
// has left may not answer at all, so the next one is tried beside it after a moment. That may be one that the node has
// announced since the dial began.
func (p *Port) DialNode(ctx context.Context, purpose byte, node string) (net.Conn, wire.Version, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type attempt struct {
		conn   net.Conn
		theirs *wire.Handshake
		err    error
	}
	attempts := make(chan attempt)
	tried := map[string]bool{}
	var errs []error
	for {
		if addr, ok := p.nextAddress(node, tried); ok {
			tried[addr] = true
			go func() {
				conn, theirs, err := p.dialAddress(ctx, purpose, node, addr)
				select {
				case attempts <- attempt{conn, theirs, err}:
				case <-ctx.Done(): // another address was faster, or it is too late
					if err == nil {
						conn.Close()
					}
				}
			}()
		} else if len(tried) == 0 {
			return nil, 0, fmt.Errorf("no address of node %s is known", node)
		} else if len(errs) == len(tried) {
			return nil, 0, errors.Join(errs...)
		}
		select {
		case a := <-attempts:
			if a.err == nil {
				return a.conn, a.theirs.Version, nil
			}
			errs = append(errs, a.err)
		case <-time.After(nextAddressAfter):
		case <-ctx.Done():
			return nil, 0, errors.Join(append(errs, ctx.Err())...)
		}
	}
}

// nextAddress returns an address of a node that was not tried yet, and false if there is none at present.
func (p *Port) nextAddress(node string, tried map[string]bool) (string, bool) {
	for _, addr := range p.Peers.Addresses(node) {
		if !tried[addr] {
			return addr, true
		}
	}
	return "", false
}

// DialControl connects to a node at an address for a control request; node is "" if any node there will do.
func (p *Port) DialControl(ctx context.Context, node, addr string) (net.Conn, error) {
	conn, _, err := p.dialAddress(ctx, wire.ForControl, node, addr)
	return conn, err
}

// dialWith connects in one mode. A node that knows only an older version refuses the newest one and says which it speaks.
func (p *Port) dialWith(ctx context.Context, purpose byte, node, addr string, m mode) (net.Conn, *wire.Handshake, error) {
	conn, theirs, err := p.exchange(ctx, purpose, node, addr, m, p.Version)
	if theirs != nil && theirs.Code == wire.OtherVersion && p.speaks(theirs.Version) && theirs.Version < p.Version {
		conn, theirs, err = p.exchange(ctx, purpose, node, addr, m, theirs.Version)
	}
	if err != nil {
		if r, ok := errors.AsType[*Refusal](err); ok && r.Verdict != wire.NotReady {
			p.Refused(r, purpose)
		}
		return nil, nil, fmt.Errorf("%s: %w", NodeAt(node, addr), err)
	}
	return conn, theirs, nil
}

// exchange connects to an address and exchanges handshakes in a version. With an error it returns the other node's handshake,
// if one came.
func (p *Port) exchange(ctx context.Context, purpose byte, node, addr string, m mode, version wire.Version) (net.Conn, *wire.Handshake, error) {
	conn, err := p.open(ctx, node, addr, m)
	if err != nil {
		return nil, nil, err
	}
	conn = p.track(conn)
	if conn == nil {
		return nil, nil, errClosed
	}
	limit := time.Now().Add(handshakeTimeout)
	if at, ok := ctx.Deadline(); ok && at.Before(limit) {
		limit = at
	}
	conn.SetDeadline(limit)
	mine := p.handshake(purpose, node)
	mine.Version = version
	if purpose == wire.ForControl && p.IsStrangerAt != nil && p.IsStrangerAt(addr) {
		mine.Disk = ""
	}
	theirs, proven, err := p.introduce(conn, mine)
	if err != nil {
		conn.Close()
		return nil, nil, err
	}
	if err := p.verifyAnswer(&theirs, proven, purpose, node, addr); err != nil {
		conn.Close()
		return nil, &theirs, err
	}
	conn.SetDeadline(time.Time{})
	if purpose != wire.ForControl {
		p.identify(conn, &theirs)
	}
	return conn, &theirs, nil
}

// verifyAnswer returns a *Refusal if the node that was dialed has refused this one, or must be refused. proven is true if it has
// proved that it has the cluster secret.
func (p *Port) verifyAnswer(h *wire.Handshake, proven bool, purpose byte, node, addr string) error {
	verdict := wire.Accepted
	switch {
	case !p.speaks(h.Version):
		verdict = versionVerdict(h.Version)
	case h.Code == wire.OtherVersion || h.Code == wire.NoSecret || h.Code == wire.OtherSecret || h.Code == wire.PlainText:
		return &Refusal{node, addr, h.Code, false, h.Node} // without a proof, since the other end has seen none
	case p.requiresProof() && !proven:
		verdict = wire.OtherSecret
	case h.Code != wire.Accepted:
		return &Refusal{node, addr, h.Code, false, h.Node}
	case node != "" && h.Node != node:
		verdict = wire.OtherNode
	case purpose != wire.ForControl:
		verdict = p.verifyMember(h, p.Self.Get().Cluster)
	}
	if verdict != wire.Accepted {
		return &Refusal{node, addr, verdict, true, h.Node}
	}
	return nil
}
