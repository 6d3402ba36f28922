package node

import (
	"context"
	"fmt"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica"
)

const (
	// shutdownTimeout bounds Stop and Close. transferTimeout and drainTimeout are its parts for the transfer of leadership and for the
	// commands in flight.
	shutdownTimeout = 4500 * time.Millisecond
	transferTimeout = 2 * time.Second
	drainTimeout    = 1500 * time.Millisecond
	// failedTimeout bounds the shutdown after a failure. It is short: a leader whose write has failed still sends heartbeats, and the
	// other nodes can't elect a new one.
	failedTimeout = 300 * time.Millisecond
)

// Stop shuts the node down gracefully, within 4.5 s: it transfers leadership, answers the commands in flight, and closes the ports and the
// data directory. It returns Err, and may be called more than once.
func (n *Node) Stop() error { return n.requestStop(true) }

// Close is Stop without the transfer of leadership: the other nodes hold an election, as after a crash.
func (n *Node) Close() error { return n.requestStop(false) }

func (n *Node) requestStop(transfer bool) error {
	if n.server == nil {
		return nil // it has not started
	}
	select {
	case n.stop <- transfer:
	default:
	}
	<-n.done
	return n.err
}

// Done returns a channel that is closed when the node has stopped: after Stop, Close or a failure.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err returns the failure that has stopped the node, such as a full disk; nil if it runs or was stopped on request. After a failure of its
// storage the node keeps its memory, some goroutines and the lock of the data directory until the process exits: raft can't be shut down
// from within a write that has failed. A node that was removed from its cluster has not failed: it runs, and refuses commands with the reason.
func (n *Node) Err() error {
	select {
	case <-n.done:
		return n.err
	default:
		return nil
	}
}

// fail makes the node stop. Only the first error counts.
func (n *Node) fail(err error) {
	select {
	case n.failed <- err:
	default:
	}
}

// run starts the background tasks, and shuts the node down after a failure or a request to stop.
func (n *Node) run() {
	defer close(n.done)
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		if err := n.server.SeedUsers(ctx); err != nil {
			n.fail(fmt.Errorf("--acl-file: %w", err))
		}
	}()
	go n.certs.watch(ctx)
	go n.announce(ctx)
	saved := make(chan struct{})
	go func() {
		defer close(saved)
		n.server.SaveHistory(ctx.Done()) // the next start replays the entries that follow
	}()
	transfer, timeout := false, shutdownTimeout
	select {
	case transfer = <-n.stop:
	case n.err = <-n.failed:
		timeout = failedTimeout
	}
	cancel()
	n.shutdown(transfer, timeout, saved)
}

func (n *Node) shutdown(transfer bool, timeout time.Duration, historySaved <-chan struct{}) {
	log := n.cfg.Log
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	n.server.Leave()
	go n.replica.Leave() // it may wait for a disk that hangs
	if transfer {
		n.transferLeadership(ctx)
	}
	drain, cancelDrain := context.WithTimeout(ctx, drainTimeout)
	defer cancelDrain()
	if err := n.server.Shutdown(drain); err != nil {
		log.Warn("shutdown timed out with commands in flight", "error", err)
	}
	_ = n.http.Close() // it fails only for a listener that is closed already
	n.ports.close()
	sleep.Until(historySaved, drain.Done())
	// All acknowledged writes are on disk, and a store that hangs must not delay the shutdown.
	returned, err := within(ctx, n.replica.Close)
	if !returned {
		log.Warn("timed out closing the raft log store; acknowledged writes are already on disk")
		return
	}
	if err != nil {
		log.Warn("failed to close the raft log store", "error", err)
	}
	log.Info("node stopped")
}

// transferLeadership makes another node the leader, if this one leads and is not the only member.
func (n *Node) transferLeadership(ctx context.Context) {
	log, steps := n.cfg.Log, "finishing commands in flight"
	if s := n.replica.Status(); s.Role == replica.RoleLeader && len(s.Members) > 1 {
		steps = "transferring leadership and " + steps
	}
	log.Info("shutting down: " + steps)
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	if returned, err := within(ctx, func() error { return n.replica.Handover(ctx) }); !returned {
		log.Warn("leadership transfer timed out during shutdown")
	} else if err != nil {
		log.Warn("leadership transfer failed during shutdown", "error", err)
	}
}

// within calls f, which a hanging disk may block, and waits for it until ctx ends.
func within(ctx context.Context, f func() error) (returned bool, err error) {
	result := make(chan error, 1)
	go func() { result <- f() }()
	select {
	case err := <-result:
		return true, err
	case <-ctx.Done():
		return false, nil
	}
}
