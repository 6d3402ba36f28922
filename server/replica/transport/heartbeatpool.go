package transport

import (
	"errors"
	"net"

	"github.com/hashicorp/raft"
)

// Raft has one pool of connections for all calls, and a pipeline takes its connection for good. The next heartbeat then waits for the
// handshakes of a new one. At round trips of 70 ms those outlast the heartbeat timeout, and a leader that was just elected steps down. So
// heartbeats have a pool of their own, which a candidate fills with its first call: a poll, a pre-vote, or in a transfer the vote.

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

// connectForHeartbeats leaves a working connection to a member in the pool. It sends a probe for term 0, which changes nothing.
func (t *Transport) connectForHeartbeats(id raft.ServerID, target raft.ServerAddress) {
	args := &raft.RequestPreVoteRequest{RPCHeader: t.header()}
	args.ID = []byte(pollPrefix + id)
	// After an error the first heartbeat dials.
	_ = retryIdle(func() error {
		return t.heartbeatPool.RequestPreVote(id, target, args, new(raft.RequestPreVoteResponse))
	})
}

// Close closes the stream layer, and stops both pools.
func (t *Transport) Close() error {
	return errors.Join(t.NetworkTransport.Close(), t.heartbeatPool.Close())
}
