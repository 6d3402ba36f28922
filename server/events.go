package server

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/incident"
)

// Events takes events of the state machine in the order of the log and delivers them to the
// clients of this node. It returns soon. The node's backend calls it, from one goroutine at a time.
func (s *Server) Events(events []fsm.Event) {
	s.notifier.CheckLease()
	s.notifier.Invalidations.Changed(events)
	s.notifier.Broker.StartEvents()
	for i := range events {
		e := &events[i]
		switch e.Kind {
		case fsm.Published:
			s.notifier.Broker.PublishEvent(e, s.backend.EventsSkipped())
			s.lockWaits.Signalled(e.DB, e.Key, func() time.Duration { return s.longestSubscribed(e) })
		case fsm.KeyChanged:
			s.notifier.KeyChanged(e)
		case fsm.QuorumAsked:
			if s.isNew(e) {
				s.stats.Misdirected.Note(e, s.backend.Status(), s.log.Logger)
			}
		case fsm.LockChanged:
			s.lockChanged(e)
		case fsm.AccessDenied:
			if s.isNew(e) && e.Node == s.cfg.NodeID {
				s.auditScript(e)
			}
		}
	}
	s.closeCutOff()
}

// closeCutOff closes the subscribers that the broker has cut off since StartEvents.
func (s *Server) closeCutOff() {
	if s.notifier.Broker.Overrun() {
		s.disconnect(closing.MissedEvents, func(c *connection) bool { return c.subs.IsCutOff() },
			"disconnected subscribers: delivering their messages took too long and delayed other clients")
	}
}

// EarlyEvents takes events that Events will bring as well, once those before them are here.
// Caches are invalidated twice rather than late. It is called like Events.
func (s *Server) EarlyEvents(events []fsm.Event) { s.notifier.Invalidations.Changed(events) }

// RepeatedEvents takes this node's own copy of events that Events has had from the leader, and adds their holders and times to the
// history of locks. It delivers them to LOCK.WATCH ... DETAILS. It is called like Events.
func (s *Server) RepeatedEvents(events []fsm.Event) {
	s.notifier.Broker.StartEvents()
	s.notifier.Broker.CompleteLocks(events)
	s.closeCutOff()
}

// isNew reports whether an event about a lock happened since this node started. The node reads
// older events again in its log: they were counted and logged before.
func (s *Server) isNew(e *fsm.Event) bool {
	return e.Place.Index > s.backend.Stats().StartIndex.Load()
}

// lockChanged counts and publishes an event of a lock. The node whose
// client broke a lock or removed all of a database logs it.
func (s *Server) lockChanged(e *fsm.Event) {
	isNew := s.isNew(e)
	if n := s.stats.LockEvents[e.Name]; n != nil && isNew && !incident.IsProbe(e.Key) {
		n.Add(1)
	}
	s.notifier.Broker.PublishLock(e, s.clock.Cached(time.Now()))
	if isNew && e.Node == s.cfg.NodeID && (e.Name == "break" || e.Name == "flush") {
		s.auditLock(e)
		if e.Name == "break" {
			s.log.Warn("lock force-released by LOCK.BREAK", "lock", e.Key, "database", e.DB, "by", e.Payload)
		}
	}
}

// EmptyCaches invalidates everything that clients cache: this node is out of touch with the
// cluster and can't tell them what changes. It returns soon, and may be called from any
// goroutine.
func (s *Server) EmptyCaches() { s.notifier.Invalidations.Empty() }

// CutOff closes the connections of subscribers and drivers, and ends all waits: this node has
// been out of touch with the cluster for too long to serve them. Their clients find another node.
func (s *Server) CutOff() {
	s.notifier.Broker.ForgetLocks()
	s.disconnect(closing.Unavailable, isSubscriber, "disconnected subscribers: this node cannot reach the leader")
	for _, c := range s.conns.matching(anyConnection) {
		c.cutOffWait()
		c.waits.Lose(errCutOff.Str)
	}
	s.sendDriversAway()
}

// DropSubscribers closes the connections that subscribe to channels or track keys: this node may
// have missed events, and their clients must learn that they did.
func (s *Server) DropSubscribers() {
	s.notifier.Broker.ForgetLocks()
	s.notifier.Advance()
	s.disconnect(closing.MissedEvents, func(c *connection) bool { return c.getsEvents() },
		"disconnected subscribers and tracking clients: this node may have missed events")
}

// closeUncounted closes the subscribers when the node's lease for them has expired.
func (s *Server) closeUncounted() {
	s.disconnect(closing.Unavailable, func(c *connection) bool { return isSubscriber(c) && !c.sentinel },
		"disconnected subscribers: this node was paused or partitioned, so PUBSUB on other nodes may not count them")
}

// disconnect closes the connections that match, and logs a warning if there are any.
func (s *Server) disconnect(why *closing.Reason, match func(*connection) bool, msg string) {
	conns := s.conns.matching(match)
	for _, c := range conns {
		c.Close(why, closing.Now)
	}
	if len(conns) > 0 {
		s.log.Warn(msg, "reason", why.Label, "connections", len(conns), "first_client", conns[0].addr, "first_user", conns[0].userName())
	}
}
