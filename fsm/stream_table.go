package fsm

import (
	"container/list"
	"strings"
)

// streams has the streams of all proxies. stream.go has their rules. The zero value has none.
//
// A lane expires laneKept after its last use, and a stream with its last lane. Above streamsBytesMax, the user with the most bytes loses its
// least recently used lanes. A lane whose command waits has no replies and is exempt from both: the limits of waiters bound it. Streams
// don't count towards the memory limit, which must never refuse a release.
type streams struct {
	users   map[string]*streamUser
	idle    list.List // of *lane: those that don't wait, the least recently used first
	waiting list.List // of *lane: the others
	bytes   int       // of the lanes in idle
	horizon uint64    // the last entry that used a lane which has expired
}

// streamUser has the streams of one user.
type streamUser struct {
	name    string
	streams map[uint64]*stream
	idle    list.List // its part of streams.idle
	bytes   int
	horizon uint64 // the last entry that used a lane which was evicted; so one user's evictions refuse no command of another
}

// stream has the lanes of one proxy and user.
type stream struct {
	user    *streamUser
	id      uint64
	fence   uint64
	lanes   map[uint64]*lane
	waiters queue // for elements
}

// lane has the state of the last round that used it.
type lane struct {
	laneState
	stream        *stream
	waiter        *waiter       // of the command next, or nil
	bytes         int           // laneBytes and those of the replies
	inAll, inUser *list.Element // inUser is nil while it waits
}

// laneState is the part of a lane that a snapshot stores.
type laneState struct {
	id, round, attempt uint64
	next               uint64      // no command with a lower number runs any more
	lost               uint64      // the commands with lower numbers have lost their replies
	arrival            uint64      // of the command next, if it has waited
	replies            []laneReply // by number; a snapshot shares them, so they are only appended to
	used               moment
}

// moment is an entry and its time on the lease clock.
type moment struct {
	index uint64
	now   int64
}

// laneReply is a cached reply. It is encoded, so that it keeps no larger string in memory.
type laneReply struct {
	number    uint64
	grant, at int64
	value     string
}

func (r *laneReply) bytes() int { return laneReplyBytes + len(r.value) }

// laneFor returns the lane of a command. It creates the lane if rule 6 allows it, and otherwise returns nil.
func (ss *streams) laneFor(user string, t *Tag, now moment) *lane {
	horizon := ss.horizon
	if u := ss.users[user]; u != nil {
		if st := u.streams[t.Stream]; st != nil {
			if l := st.lanes[t.Lane]; l != nil {
				return l
			}
		}
		horizon = max(horizon, u.horizon)
	}
	if t.Since < horizon || t.Since >= now.index {
		return nil
	}
	return ss.add(user, t.Stream, laneState{id: t.Lane, used: now})
}

// add creates a lane as the most recently used one, and its stream if necessary.
func (ss *streams) add(user string, id uint64, state laneState) *lane {
	u := ss.users[user]
	if u == nil {
		if ss.users == nil {
			ss.users = map[string]*streamUser{}
		}
		u = &streamUser{name: strings.Clone(user), streams: map[uint64]*stream{}}
		ss.users[u.name] = u
	}
	st := u.streams[id]
	if st == nil {
		st = &stream{user: u, id: id, lanes: map[uint64]*lane{}}
		u.streams[id] = st
	}
	l := &lane{laneState: state, stream: st, bytes: laneBytes}
	for i := range l.replies {
		l.bytes += l.replies[i].bytes()
	}
	st.lanes[l.id] = l
	ss.link(l)
	return l
}

// link makes a lane the last of the idle ones, and unlink removes it from them.
func (ss *streams) link(l *lane) {
	l.inAll, l.inUser = ss.idle.PushBack(l), l.stream.user.idle.PushBack(l)
	ss.charge(l, l.bytes)
}

func (ss *streams) unlink(l *lane) {
	ss.idle.Remove(l.inAll)
	l.stream.user.idle.Remove(l.inUser)
	l.inAll, l.inUser = nil, nil
	ss.charge(l, -l.bytes)
}

func (ss *streams) charge(l *lane, bytes int) {
	ss.bytes += bytes
	l.stream.user.bytes += bytes
}

// use records an attempt in a lane that doesn't wait. Another round takes the place of the one before.
func (ss *streams) use(l *lane, t *Tag, now moment) {
	if l.round != t.Round {
		ss.dropReplies(l)
		l.laneState = laneState{id: l.id, round: t.Round}
	}
	l.attempt, l.used = t.Attempt, now
	ss.idle.MoveToBack(l.inAll)
	l.stream.user.idle.MoveToBack(l.inUser)
}

func (ss *streams) addReply(l *lane, r laneReply) {
	l.replies = append(l.replies, r)
	l.bytes += r.bytes()
	ss.charge(l, r.bytes())
}

func (ss *streams) dropReplies(l *lane) {
	ss.charge(l, laneBytes-l.bytes)
	l.replies, l.bytes = nil, laneBytes
}

// beginWait records that the command l.next waits as w. A proxy sends a wait as a round of its own, so no reply is lost here.
func (ss *streams) beginWait(l *lane, w *waiter) {
	ss.dropReplies(l)
	ss.unlink(l)
	l.inAll = ss.waiting.PushBack(l)
	l.lost, l.arrival, l.waiter, w.lane = l.next, w.arrival, w, l
	if w.want.kind != lockQueue {
		l.stream.waiters.Set(w.arrival, w)
	}
}

// endWait records that the command of a lane has left its queues.
func (ss *streams) endWait(l *lane, now moment) {
	l.stream.waiters.Delete(l.arrival)
	ss.waiting.Remove(l.inAll)
	l.waiter, l.used = nil, now
	ss.link(l)
}

// expire drops the lanes that have not been used for laneKept.
func (ss *streams) expire(now int64) {
	for n := 0; n < lanesExpiredMax && ss.idle.Len() > 0; n++ {
		l := ss.idle.Front().Value.(*lane)
		if now-l.used.now < laneKept {
			return
		}
		ss.horizon = max(ss.horizon, l.used.index)
		ss.drop(l)
	}
}

// evict drops lanes until all are within streamsBytesMax. It is called after an entry, so that no round loses its lane within one.
func (ss *streams) evict() {
	for ss.bytes > streamsBytesMax {
		var largest *streamUser
		for _, u := range ss.users {
			if largest == nil || u.bytes > largest.bytes || u.bytes == largest.bytes && u.name < largest.name {
				largest = u
			}
		}
		l := largest.idle.Front().Value.(*lane)
		largest.horizon = max(largest.horizon, l.used.index)
		ss.drop(l)
	}
}

// drop removes a lane that doesn't wait.
func (ss *streams) drop(l *lane) {
	ss.unlink(l)
	st, u := l.stream, l.stream.user
	delete(st.lanes, l.id)
	if len(st.lanes) == 0 {
		delete(u.streams, st.id)
	}
	if len(u.streams) == 0 {
		delete(ss.users, u.name)
		ss.horizon = max(ss.horizon, u.horizon)
	}
}
