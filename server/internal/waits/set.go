package waits

import (
	"cmp"
	"container/list"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica"
)

// The statuses of notices, beside the texts of the state machine's errors.
const (
	ready    = "READY"
	timeout  = "TIMEOUT"
	canceled = "CANCELED"
	paused   = "WAITLOST the connection sent no LOCK.POLL in time after a reservation: the lock was not acquired, retry"
	unknown  = "WAITLOST this node lost contact with the leader: the lock was not acquired, retry"
)

// Set has the waits of one connection. Lose and Wait.Check may be called from any goroutine, the rest only from that of the connection.
type Set struct {
	Context context.Context // of the server
	Quota   *Quota
	// Ended is called, without a lock, for each wait that has ended. There may be a notice then.
	Ended func(id string, reserved bool, waited time.Duration)

	opened uint64 // calls of Open

	mu      sync.Mutex
	byID    map[string]*Wait
	notices list.List // of *Wait
	poll    countdown // until the connection counts as paused
}

// Wait is one wait, from its command until its notice is taken. The mutex of its Set guards it.
type Wait struct {
	set      *Set
	id, user string
	bytes    int64
	order    uint64
	began    time.Time
	timeout  time.Duration

	queued replica.AsyncWaiting // nil before Begin
	timer  *time.Timer
	status string // "" until it has ended
	notice *list.Element
}

// Open adds a wait for a command that is about to be sent. It returns nil if the user has reached its limit. The id must be unused.
func (s *Set) Open(id, user string, args []string) *Wait {
	w := &Wait{
		set: s, id: strings.Clone(id), user: user, began: time.Now(), timeout: time.Duration(fsm.Timeout(args)) * time.Millisecond,
		bytes: min(fsm.WaitCost(args), fsm.WaiterBytesMax), // the state machine refuses a larger one for good
	}
	s.opened++
	if !s.Quota.add(user, 1, w.bytes) {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID == nil {
		s.byID = map[string]*Wait{}
	}
	w.order, s.byID[w.id] = s.opened, w
	return w
}

// Unused reports whether the connection has never asked to wait.
func (s *Set) Unused() bool { return s.opened == 0 }

// Find reports whether an id is in use, and whether its wait has begun.
func (s *Set) Find(id string) (used, begun bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.byID[id]
	return w != nil, w != nil && w.queued != nil
}

// Len returns the number of ids in use, and of notices.
func (s *Set) Len() (ids, notices int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.byID), s.notices.Len()
}

// Begin records that the command waits in the state machine.
func (w *Wait) Begin(queued replica.AsyncWaiting) {
	w.set.mu.Lock()
	w.queued, w.timer = queued, time.AfterFunc(w.timeout-time.Since(w.began), w.expire)
	w.set.mu.Unlock()
	w.Check()
}

// DropUnlessBegun removes a wait whose command was granted or refused at once.
func (w *Wait) DropUnlessBegun() {
	w.set.mu.Lock()
	defer w.set.mu.Unlock()
	if w.queued == nil {
		w.set.remove(w)
	}
}

// Check ends the wait if the state machine has answered it.
func (w *Wait) Check() {
	if queued := w.pending(); queued != nil {
		if a, ok := queued.Answer(); ok {
			w.end(statusOf(&a))
		}
	}
}

func statusOf(a *fsm.Answer) string {
	switch {
	case fsm.IsReserved(a):
		return ready
	case !a.Value.IsError():
		return canceled
	case a.Value.Str == fsm.ErrUnknownOutcome.Str:
		return unknown
	}
	return a.Value.Str
}

// pending returns the state machine's wait, or nil if it has not begun or has ended.
func (w *Wait) pending() replica.AsyncWaiting {
	w.set.mu.Lock()
	defer w.set.mu.Unlock()
	if w.status != "" {
		return nil
	}
	return w.queued
}

// expire ends the wait at its timeout, by an entry of the log. If an earlier entry has served it, Check ends it.
func (w *Wait) expire() {
	if queued := w.pending(); queued != nil {
		if unserved, err := queued.End(w.set.Context); unserved {
			w.end(timeout)
		} else if err != nil {
			w.end(unknown)
		}
	}
}

// end adds the notice of a wait that has begun. Only the first call has an effect.
func (w *Wait) end(status string) {
	s := w.set
	s.mu.Lock()
	first := w.status == ""
	if first {
		w.timer.Stop()
		s.Quota.add(w.user, -1, noticeBytes-w.bytes) // a paused client must not use up the waits of its user
		w.status, w.notice = status, s.notices.PushBack(w)
		s.expectPoll(w)
	}
	s.mu.Unlock()
	if first {
		s.Ended(w.id, status == ready, time.Since(w.began))
	}
}

// expectPoll starts the time for the next poll if a lock is reserved for w. The caller holds mu.
func (s *Set) expectPoll(w *Wait) {
	if w.status == ready {
		s.poll.start(PollTimeout, func() { s.Lose(paused) })
	}
}

// SetBusy says whether the node is executing commands of the connection. It reads no poll then, so that time doesn't count as a pause.
func (s *Set) SetBusy(busy bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.poll.suspend(busy)
}

// Poll removes the oldest notices, and returns the id and the status of each.
func (s *Set) Poll() []reply.Value {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.notices.Len() <= NoticesMax {
		s.poll.stop()
	} else {
		s.poll.restart(PollTimeout) // a reservation may be among the rest
	}
	var pairs []reply.Value
	for range min(s.notices.Len(), NoticesMax) {
		w := s.notices.Front().Value.(*Wait)
		s.expectPoll(w)
		s.remove(w)
		pairs = append(pairs, reply.String(w.id), reply.String(w.status))
	}
	return pairs
}

// Remove frees an id without a notice. If its command may still wait, it returns that wait, which the caller must end.
func (s *Set) Remove(id string) replica.AsyncWaiting {
	s.mu.Lock()
	w := s.byID[id]
	s.mu.Unlock()
	if w == nil {
		return nil
	}
	queued := w.pending()
	if queued != nil {
		w.end(canceled)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(w)
	return queued
}

// remove frees the id and the quota of a wait. The caller holds mu.
func (s *Set) remove(w *Wait) {
	if w.notice != nil {
		s.notices.Remove(w.notice)
		s.Quota.add(w.user, 0, -noticeBytes)
	} else {
		s.Quota.add(w.user, -1, -w.bytes)
	}
	delete(s.byID, w.id)
	if len(s.byID) == 0 {
		s.byID = nil // a map doesn't shrink
		s.poll.stop()
	}
}

// Lose ends all waits with the text of an error, without waiting for the log. The notices have the order of the commands.
func (s *Set) Lose(status string) {
	s.mu.Lock()
	s.poll.stop()
	all := slices.DeleteFunc(slices.Collect(maps.Values(s.byID)), func(w *Wait) bool { return w.queued == nil || w.status != "" })
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b *Wait) int { return cmp.Compare(a.order, b.order) })
	for _, w := range slices.Backward(all) { // if a writer left first, the lock would be reserved for the readers behind it
		w.queued.Leave()
	}
	for _, w := range all {
		w.end(status)
	}
}

// Clear ends all waits without notices.
func (s *Set) Clear() {
	s.Lose(canceled)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.byID {
		s.remove(w)
	}
}
