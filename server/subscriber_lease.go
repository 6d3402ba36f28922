package server

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/server/replica"
)

// A count of subscribers leaves out a node from which the leader has long heard nothing. A program that holds a lock by subscribing
// must have lost its connection by then. So a node serves subscribers only under a lease, which ends before the leader stops waiting
// for the node. The lease counts from before its request, by a clock that goes on while the process is paused.

// clusterBackend is a Backend whose subscribers other nodes count.
type clusterBackend interface {
	// ConfirmContact returns nil if counts include this node for replica.SubscriberLease from the beginning of the call.
	ConfirmContact(ctx context.Context) error
	// IsAlone reports whether the cluster has no other member.
	IsAlone() bool
}

var _ clusterBackend = (*replica.Node)(nil)

// subscriberLease is the time for which this node may serve subscribers.
type subscriberLease struct {
	mu       sync.Mutex // held while until or inUse change, and while subscribers are closed
	renewing bool       // keepLease runs

	until   atomic.Int64   // by Server.elapsed
	inUse   atomic.Bool    // there may be subscribers
	backend clusterBackend // nil if no lease is needed
}

// renewLease asks the leader for a new lease.
func (s *Server) renewLease(ctx context.Context) error {
	l := &s.lease
	if l.backend == nil {
		return nil
	}
	began := s.elapsed()
	err := l.backend.ConfirmContact(ctx)
	s.closeUncounted() // a count may have fallen between the two leases
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.until.Store(max(l.until.Load(), int64(began+replica.SubscriberLease)))
	}
	return err
}

// leaseLeft returns the rest of the lease, which is negative after its end.
func (s *Server) leaseLeft() time.Duration { return time.Duration(s.lease.until.Load()) - s.elapsed() }

// checkLease closes the subscribers if the lease has ended. It is called before they are served, since after a pause keepLease may not
// be the first to run.
func (s *Server) checkLease() {
	if s.lease.inUse.Load() {
		s.closeUncounted()
	}
}

// closeUncounted is checkLease also for a subscription that useLease has yet to see.
func (s *Server) closeUncounted() {
	l := &s.lease
	if s.leaseLeft() > 0 || l.backend.IsAlone() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.leaseLeft() <= 0 {
		s.disconnect(slices.DeleteFunc(s.subscribers(), func(c *connection) bool { return c.sentinel }),
			"subscribers were disconnected: this node was paused or out of touch, and other nodes may not have counted them")
		l.inUse.Store(false)
	}
}

// useLease has the lease renewed and checked from now on. It is called after a subscription was added.
func (s *Server) useLease() {
	l := &s.lease
	if l.backend == nil {
		return
	}
	l.mu.Lock()
	l.inUse.Store(true)
	if !l.renewing {
		l.renewing = true
		go s.keepLease()
	}
	l.mu.Unlock()
	s.checkLease()
}

// keepLease renews the lease while there are subscribers, until the node ends.
func (s *Server) keepLease() {
	for {
		select {
		case <-time.After(max(s.leaseLeft()-replica.SubscriberLease+leaseRenewal, leaseRetry)):
		case <-s.ctx.Done():
			return
		}
		if s.checkLease(); !s.needsLease() {
			return
		}
		ctx, cancel := context.WithTimeout(s.ctx, max(s.leaseLeft(), leaseRetry))
		_ = s.renewLease(ctx) // it is tried again until the lease ends
		cancel()
	}
}

// needsLease reports whether there are subscribers. If not, keepLease must return.
func (s *Server) needsLease() bool {
	l := &s.lease
	l.mu.Lock()
	defer l.mu.Unlock()
	if channels, patterns, shards := s.broker.Sizes(); channels+patterns+shards == 0 {
		l.inUse.Store(false)
	}
	l.renewing = l.inUse.Load()
	return l.renewing
}
