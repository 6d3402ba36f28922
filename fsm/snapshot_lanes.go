package fsm

import (
	"container/list"
	"fmt"
)

// streamsCopy has the streams in a Snapshot.
type streamsCopy struct {
	horizon uint64
	lanes   []laneCopy
}

// laneCopy is a lane with the fields of its stream and its user.
type laneCopy struct {
	laneState
	user                   string
	horizon, stream, fence uint64
	waits                  bool
}

func (ss *streams) copy() streamsCopy {
	out := streamsCopy{ss.horizon, make([]laneCopy, 0, ss.idle.Len()+ss.waiting.Len())}
	for _, lanes := range []*list.List{&ss.idle, &ss.waiting} {
		for e := lanes.Front(); e != nil; e = e.Next() {
			l := e.Value.(*lane)
			st := l.stream
			out.lanes = append(out.lanes, laneCopy{l.laneState, st.user.name, st.user.horizon, st.id, st.fence, l.waiter != nil})
		}
	}
	return out
}

func (c *streamsCopy) write(sw *snapshotWriter) {
	sw.uint(c.horizon)
	sw.uint(uint64(len(c.lanes)))
	for i := range c.lanes {
		l := &c.lanes[i]
		sw.text(l.user)
		for _, n := range [...]uint64{l.horizon, l.stream, l.fence, l.id, l.round, l.attempt, l.next, l.lost, l.arrival} {
			sw.uint(n)
		}
		sw.flag(l.waits)
		sw.uint(l.used.index)
		sw.int(l.used.now)
		sw.uint(uint64(len(l.replies)))
		for _, r := range l.replies {
			sw.uint(r.number)
			sw.int(r.grant)
			sw.int(r.at)
			sw.text(r.value)
		}
	}
}

// readStreams must follow readWaiters. A lane whose waiter was unreadable doesn't wait.
func (s *State) readStreams(sr *snapshotReader) {
	s.streams.horizon = sr.uint()
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		c := laneCopy{user: sr.text(), horizon: sr.uint(), stream: sr.uint(), fence: sr.uint()}
		c.laneState = laneState{id: sr.uint(), round: sr.uint(), attempt: sr.uint(), next: sr.uint(), lost: sr.uint(), arrival: sr.uint()}
		c.waits, c.used = sr.uint() == 1, moment{sr.uint(), sr.int()}
		for k := sr.uint(); k > 0 && sr.err == nil; k-- {
			c.replies = append(c.replies, laneReply{sr.uint(), sr.int(), sr.int(), sr.text()})
		}
		if !sr.endRecord(func() string { return fmt.Sprintf("a lane of user %.200q", c.user) }) {
			continue
		}
		l := s.streams.add(c.user, c.stream, c.laneState)
		l.stream.fence, l.stream.user.horizon = c.fence, c.horizon
		if w, found := s.waiters.all.Get(c.arrival); found && c.waits {
			s.streams.beginWait(l, w)
		}
	}
}
