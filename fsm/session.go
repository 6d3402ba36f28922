package fsm

import (
	"fmt"
	"slices"

	"github.com/tidwall/btree"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// session is one lease over many locks: when it ends, the same entry releases all of them. A session never changes: a new one takes its
// place.
type session struct {
	id       uint64 // from the counter of fencing tokens: never given twice
	name     string
	ttl      int64 // microseconds from a keep-alive to the deadline
	deadline int64
	since    int64
	client   *clientInfo // the client that opened it
	locks    int         // number of its locks, derived from the records
	// connection ends the session when it closes, if it isn't 0: see ephemeral.
	connection uint64
}

// sessionBytes is what a session counts for in memory, beside its name.
const sessionBytes = 300

func (x *session) bytes() int64 { return sessionBytes + int64(len(x.name)) }

// sessionLock is a lock in a session. For a lock that is held exclusively owner is empty: its record has the owner.
type sessionLock struct {
	session    uint64
	db         uint16
	key, owner string
	token      uint64 // of the grant, 0 for a reservation; not part of the order
}

func sessionLockBefore(a, b sessionLock) bool {
	switch {
	case a.session != b.session:
		return a.session < b.session
	case a.db != b.db:
		return a.db < b.db
	case a.key != b.key:
		return a.key < b.key
	}
	return a.owner < b.owner
}

func sessionEndsBefore(a, b *session) bool {
	if a.deadline != b.deadline {
		return a.deadline < b.deadline
	}
	return a.id < b.id
}

// sessions has all sessions by id and by deadline, and their locks.
type sessions struct {
	byID  *btree.Map[uint64, *session]
	ends  *btree.BTreeG[*session]
	locks *btree.BTreeG[sessionLock]
}

func newSessions() sessions {
	return sessions{
		byID:  new(btree.Map[uint64, *session]),
		ends:  btree.NewBTreeGOptions(sessionEndsBefore, btree.Options{NoLocks: true}),
		locks: btree.NewBTreeGOptions(sessionLockBefore, btree.Options{NoLocks: true}),
	}
}

func (t *sessions) copy() sessions {
	return sessions{byID: t.byID.Copy(), ends: t.ends.Copy(), locks: t.locks.Copy()}
}

// find returns a session, also one that has passed its deadline.
func (t *sessions) find(id uint64) (*session, bool) { return t.byID.Get(id) }

// live returns a session, or nil if it has ended at now.
func (t *sessions) live(id uint64, now int64) *session {
	x, ok := t.byID.Get(id)
	if !ok || x.deadline <= now {
		return nil
	}
	return x
}

// end returns the deadline of a session, 0 if there is no such session.
func (t *sessions) end(id uint64) int64 {
	if x, ok := t.byID.Get(id); ok {
		return x.deadline
	}
	return 0
}

// overdue reports whether a session has passed its deadline, and no entry has ended it yet.
func (t *sessions) overdue(now int64) bool {
	first, ok := t.ends.Min()
	return ok && first.deadline <= now
}

// overdueSince is overdue for the sessions that were live at since.
func (t *sessions) overdueSince(since, now int64) (found bool) {
	if t.overdue(now) {
		t.ends.Ascend(&session{deadline: since + 1}, func(x *session) bool {
			found = x.deadline <= now
			return false
		})
	}
	return found
}

// replace puts fresh in the place of old. Either may be nil.
func (t *sessions) replace(old, fresh *session) {
	if old != nil {
		t.byID.Delete(old.id)
		t.ends.Delete(old)
	}
	if fresh != nil {
		t.byID.Set(fresh.id, fresh)
		t.ends.Set(fresh)
	}
}

// join adds a lock to its session. A lock without a session has the session 0.
func (t *sessions) join(l sessionLock) {
	if l.session != 0 {
		t.locks.Set(l)
		t.count(l.session, 1)
	}
}

// leave removes a lock from its session.
func (t *sessions) leave(l sessionLock) {
	if l.session != 0 {
		t.locks.Delete(l)
		t.count(l.session, -1)
	}
}

// count adds by to the number of a session's locks.
func (t *sessions) count(id uint64, by int) {
	x, ok := t.byID.Get(id)
	if !ok {
		return
	}
	fresh := *x
	fresh.locks += by
	t.replace(x, &fresh)
}

// locksOf returns the locks of a session, by database and name.
func (t *sessions) locksOf(id uint64) []sessionLock {
	var out []sessionLock
	t.locks.Ascend(sessionLock{session: id}, func(l sessionLock) bool {
		if l.session == id {
			out = append(out, l)
		}
		return l.session == id
	})
	return out
}

// holds reports whether a session holds the lock of r, which is not exclusive. A reservation doesn't count.
func (t *sessions) holds(id uint64, r *record) (found bool) {
	t.locks.Ascend(sessionLock{session: id, db: uint16(r.db), key: r.key}, func(l sessionLock) bool {
		same := l.session == id && l.db == uint16(r.db) && l.key == r.key
		found = same && l.token != 0
		return same && !found
	})
	return found
}

// tokensOf returns the fencing tokens of a session's locks in ascending order. It reads no record, so its cost doesn't depend on the
// length of names.
func (t *sessions) tokensOf(id uint64) []uint64 {
	var tokens []uint64
	t.locks.Ascend(sessionLock{session: id}, func(l sessionLock) bool {
		if l.session == id && l.token != 0 {
			tokens = append(tokens, l.token)
		}
		return l.session == id
	})
	slices.Sort(tokens)
	return tokens
}

// putSession puts fresh in the place of old. Either may be nil. A rollback takes it back.
func (s *State) putSession(old, fresh *session) {
	s.swapSession(old, fresh)
	s.undo = append(s.undo, change{revert: func() { s.swapSession(fresh, old) }})
}

// swapSession is putSession without the step of the undo list.
func (s *State) swapSession(old, fresh *session) {
	s.sessions.replace(old, fresh)
	if old != nil {
		s.ephemeral.leave(old.ofConnection())
	}
	if fresh != nil {
		s.ephemeral.join(fresh.ofConnection())
		s.retainClient(fresh.client)
		s.charge(fresh.client, fresh.bytes())
	}
	if old != nil {
		s.charge(old.client, -old.bytes())
		s.releaseClient(old.client)
	}
}

// endSession removes a session and releases its locks, or lets them expire, so that their delays begin. It returns the number of locks.
func (s *State) endSession(x *session, expired bool) int {
	locks := s.sessions.locksOf(x.id)
	for _, l := range locks {
		d := s.databases[l.db]
		s.endHolder(d, lockOf(d.keys.Get(l.key)), l.owner, expired)
	}
	s.endSessionWaits(x.id)
	if last, ok := s.sessions.find(x.id); ok {
		s.putSession(last, nil)
	}
	return len(locks)
}

func (s *State) writeSessions(sw *snapshotWriter) {
	sw.uint(uint64(s.sessions.byID.Len()))
	s.sessions.byID.Scan(func(_ uint64, x *session) bool {
		sw.uint(x.id)
		sw.text(x.name)
		sw.int(x.ttl)
		sw.int(x.deadline)
		sw.int(x.since)
		sw.client(x.client)
		if sw.format >= byte(rule.HoldsNamed) {
			sw.uint(x.connection)
		}
		return sw.err == nil
	})
}

func (s *State) readSessions(sr *snapshotReader) {
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		x := &session{id: sr.uint(), name: sr.text(), ttl: sr.int(), deadline: sr.int(), since: sr.int(), client: sr.client()}
		if s.format >= byte(rule.HoldsNamed) {
			x.connection = sr.uint()
		}
		if x.id == 0 || len(sr.sessions) > 0 && x.id <= sr.sessions[len(sr.sessions)-1] {
			sr.reject("its id is 0 or out of order")
		}
		if sr.fault == "" {
			sr.sessions = append(sr.sessions, x.id)
		}
		if sr.endRecord(func() string { return fmt.Sprintf("session %d", x.id) }) {
			s.swapSession(nil, x)
		}
	}
}
