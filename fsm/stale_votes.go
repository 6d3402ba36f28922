package fsm

import (
	"strings"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// A release misses the seat of a node that is down. That vote would block the name for its whole lease, so the other seats complete the
// release. The first deletion of a grant's vote records the others in State.votesLeft. When the deletion of a recorded one leaves the
// other seats a majority, the rest end within staleVoteKept. A vote that was set or extended since the first deletion is not affected.
//
// The client may still count such a vote. If it uses one value for all attempts, the deletions may be late ones of a failed attempt, and the
// vote one of the next. But without a further vote it has no majority. So a value wins no seat unless all its recorded votes are restored,
// with their own deadlines. Those are remembered until then, unless a command removes them: a break or a flush also removes the votes that
// have ended early, as it would have if they had stayed.

// vote is the record of a seat.
type vote struct {
	db  *database
	rec *record
}

// voteLeft returns what is recorded of a value's vote, or nil.
func (s *State) voteLeft(d *database, r *record) *release {
	return s.votesLeft.get(d.order, r.key, r.str, plainHold)
}

// releaseVote follows the deletion of r from a seat. A command for all seats misses none.
func (s *State) releaseVote(d *database, r *record) {
	missesNone := r.grant == 0 || s.onAllSeats
	if missesNone && s.has(rule.RemovedVotesForgotten) {
		s.dropRelease(&s.votesLeft, s.voteLeft(d, r))
	}
	if missesNone || !s.has(rule.VotesReleased) {
		return
	}
	recorded := s.voteLeft(d, r)
	s.dropRelease(&s.votesLeft, recorded)
	var rest []vote
	for seat := uint8(1); seat <= s.cluster.Seats; seat++ {
		db := s.db(seat, d.num)
		if x := s.get(db, r.key); x != nil && s.sameValue(x, r) {
			rest = append(rest, vote{db, x})
		}
	}
	for _, v := range rest {
		if recorded == nil || recorded.until != r.deadline {
			s.recordVote(v)
		} else if len(rest) <= int(s.cluster.Seats)-s.majority() {
			s.shortenVote(v)
		}
	}
}

// forgetVotes drops the recorded votes whose releaseID begins with prefix, so that none of them is restored.
func (c *call) forgetVotes(prefix string) {
	if !c.s.has(rule.RemovedVotesForgotten) {
		return
	}
	var found []*release
	c.s.votesLeft.byName.Ascend(prefix, func(id string, x *release) bool {
		if !strings.HasPrefix(id, prefix) {
			return false
		}
		found = append(found, x)
		return true
	})
	c.Spend(len(found))
	for _, x := range found {
		c.s.dropRelease(&c.s.votesLeft, x)
	}
}

// recordVote records a vote whose release has begun, if there is room. It keeps the deadline that a shortened one has had.
func (s *State) recordVote(v vote) {
	t, before := &s.votesLeft, s.voteLeft(v.db, v.rec)
	isFull := t.byName.Len() >= ReleasesMax || t.size >= ReleasesBytesMax
	if isFull || v.rec.deadline == never || before != nil && before.until >= v.rec.deadline {
		return
	}
	s.dropRelease(t, before)
	s.addRelease(t, &release{v.db.order, strings.Clone(v.rec.key), strings.Clone(v.rec.str), plainHold, v.rec.deadline})
}

// shortenVote ends a vote early, unless it has changed since it was recorded.
func (s *State) shortenVote(v vote) {
	if x := s.voteLeft(v.db, v.rec); x != nil && x.until == v.rec.deadline && x.until > s.clock.now+staleVoteKept {
		s.moveEnd(v, s.clock.now+staleVoteKept)
	}
}

func (s *State) moveEnd(v vote, deadline int64) {
	moved := *v.rec
	moved.deadline = deadline
	s.putNew(v.db, &moved)
}

// restoreVotes follows the grant of r in place of old, which may be nil. It restores the recorded votes of r's value on the other seats, or
// refuses the command.
func (c *call) restoreVotes(old, r *record) {
	s := c.s
	if c.db.space == SharedSpace || s.votesLeft.byName.Len() == 0 {
		return
	}
	if old != nil && old.kind == stringKind {
		s.dropRelease(&s.votesLeft, s.voteLeft(c.db, old))
	}
	if r.kind != stringKind {
		return
	}
	s.dropRelease(&s.votesLeft, s.voteLeft(c.db, r))
	for seat := uint8(1); seat <= s.cluster.Seats; seat++ {
		d := s.db(seat, c.db.num)
		switch x, now := s.voteLeft(d, r), s.get(d, r.key); {
		case x == nil || x.until <= s.clock.now:
		case now == nil:
			c.in(d, func() { c.set(r.key, r.str, x.until) })
		case !s.sameValue(now, r):
			c.refuse(errVoteTaken)
		case now.deadline < x.until:
			s.moveEnd(vote{d, now}, x.until)
		}
	}
}
