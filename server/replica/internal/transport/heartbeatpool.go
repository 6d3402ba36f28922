package transport

import (
	"errors"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// Raft has one pool of connections for all calls, and a pipeline takes its connection for good. The next heartbeat then waits for the
// handshakes of a new one. At round trips of 70 ms those outlast the heartbeat timeout, and a leader that was just elected steps down. So
// heartbeats have a pool of their own, which a candidate fills during its election.

// dialOnly is a stream layer that accepts no connections.
type dialOnly struct {
	raft.StreamLayer
	closed chan struct{}
}

func (s dialOnly) Accept() (net.Conn, error) {
	<-s.closed
	return nil, net.ErrClosed
}

func (s dialOnly) Close() error {
	close(s.closed) // raft calls it once
	return nil
}

func newHeartbeatPool(c raft.NetworkTransportConfig) *raft.NetworkTransport {
	c.Stream, c.MaxPool = dialOnly{c.Stream, make(chan struct{})}, 1
	return raft.NewNetworkTransportWithConfig(&c)
}

// slowCallDivisor gives the part of the heartbeat timeout after which a pre-vote or a poll shows a slow link. On a fast one, further
// handshakes would only take CPU from the election.
const slowCallDivisor = 10

// connectForHeartbeats leaves a working connection to a member in the pool. It sends a probe for term 0, which changes nothing.
func (t *Transport) connectForHeartbeats(id raft.ServerID, target raft.ServerAddress) {
	if at, ok := t.connectedAt.Load(id); t.Raft.IsLeader() || ok && time.Since(at.(time.Time)) < rpcTimeout {
		return // the probe could take the connection from a heartbeat
	}
	args := &raft.RequestPreVoteRequest{RPCHeader: t.header()}
	args.ID = []byte(pollPrefix + id)
	if retryIdle(func() error {
		return t.heartbeatPool.RequestPreVote(id, target, args, new(raft.RequestPreVoteResponse))
	}) == nil {
		t.connectedAt.Store(id, time.Now())
	}
}

// Close closes the stream layer, and stops both pools.
func (t *Transport) Close() error {
	return errors.Join(t.NetworkTransport.Close(), t.heartbeatPool.Close(), t.closeStream())
}
