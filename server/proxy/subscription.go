package proxy

import (
	"context"
	"sync"

	"github.com/redfence/redfence/internal/relay"
)

// subscription is the part of a session that carries its subscriptions through a move. The State frame has their names, and the cursor says
// which messages the client has received. The next node replays the rest, or ends the connection.
type subscription struct {
	subscribed bool
	former     *link // has ended, but stays open until the next one has subscribed
	guard      guard

	// mu makes a push and its cursor one step. A link that has ended changes neither.
	mu     sync.Mutex
	cursor string
	cut    bool // the client has received bytes that the cursor doesn't cover, so no node can continue
}

// position returns the cursor, and false if no node can continue from it.
func (s *subscription) position() (cursor string, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cursor, !s.cut
}

// advance records a result whose replies the client has received.
func (s *session) advance(res *result) {
	s.mu.Lock()
	if res.cursor != nil {
		s.cursor = *res.cursor
	}
	s.cut = res.kind == part && (s.subscribed || s.link.confirms.Load())
	subscribed := s.cursor != ""
	s.mu.Unlock()
	if subscribed && !s.subscribed {
		s.subscribed = true
		s.p.router.addWaiting(1)
	} else if !subscribed {
		s.unsubscribe()
	}
	if subscribed && s.guard.link != s.link {
		s.guardLink()
	}
}

// closeSubscriber closes the client if it has subscriptions. Its former link stays open during a move, where a rival may kill it to take
// its lock. It may be called from any goroutine.
func (s *session) closeSubscriber() {
	if cursor, _ := s.position(); cursor != "" {
		s.client.Close()
	}
}

// unsubscribe ends the session's time as a subscriber.
func (s *session) unsubscribe() {
	if s.subscribed {
		s.subscribed = false
		s.p.router.addWaiting(-1)
	}
	s.guard.stop()
	s.closeFormer()
}

func (s *subscription) closeFormer() {
	s.former.close()
	s.former = nil
}

// followMove closes a link that has ended while the session was idle, and gives a subscriber the next one. It returns false if the
// connection ends.
func (s *session) followMove() bool {
	s.linkEnded.Store(false)
	if s.link != nil && (s.link.ctx.Err() == nil || s.link.pinned.Load()) {
		return s.link.ctx.Err() == nil
	}
	s.disconnect()
	if !s.subscribed {
		return true
	}
	r := new(round)
	res, err := s.persist(r, func(to *attempt) (result, error) { return s.connect(r, to, true) })
	if err != nil || res.kind == relay.End {
		s.p.log.WarnLimited("closing a subscriber that could not follow a move", "error", err, "reply", res.text)
		return false
	}
	return true
}

// message reads a value that is no reply. Behind replies it passes with them, and otherwise at once. cursor may be nil.
func (r *reader) message(cursor *string) error {
	if r.inReplies {
		err := r.value(r.hold)
		if cursor != nil {
			r.held.cursor = cursor
		}
		return err
	}
	var message []byte
	err := r.value(func(piece []byte) (err error) {
		if len(message) >= heldSmall {
			err = r.push(message, nil, true)
			message = message[:0]
		}
		message = append(message, piece...)
		return err
	})
	if err != nil {
		return err
	}
	return r.push(message, cursor, false)
}

// push gives the client bytes of a message behind all earlier replies, and stores the cursor unless it is nil. cut says that more follow.
func (r *reader) push(b []byte, cursor *string, cut bool) error {
	s := r.s
	if err := r.awaitRelease(); err != nil {
		return err
	}
	if err := r.awaitClient(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.l.ctx.Err() != nil {
		return context.Cause(r.l.ctx)
	}
	s.client.StartPushes()
	s.client.Push(b) // as in pusher
	s.cut = cut
	if cursor != nil {
		s.cursor = *cursor
	}
	return nil
}
