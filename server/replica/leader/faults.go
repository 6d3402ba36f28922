package leader

import (
	"fmt"
	"time"
)

const (
	// oneWayAfter is how long one direction of a link must be silent, while the other one works, to count as broken. It is longer than
	// SilenceMax, so that a member that crashes or starts doesn't seem to have such a link.
	oneWayAfter = SilenceMax + time.Second
	// searchMemory is how long a member counts as running after it has searched for a leader.
	searchMemory = 5 * time.Second
	// stalledWait is how long a member's priority doesn't count after it was replaced for a stall.
	stalledWait = time.Minute
)

// MemberFault returns why a running member can't serve, "" if no reason is known.
func (t *Term) MemberFault(node string) string {
	l := t.l
	s, now := l.ranking.get(node), l.Clock.Elapsed()
	p, answered := l.Progress.Member(node, t.Number)
	if !answered {
		p.Answered = t.Began
	}
	unanswered := time.Since(p.Answered)
	searches := time.Since(s.searched) < searchMemory && s.searched.Sub(p.Answered) > SilenceMax
	switch connected := l.IsConnected(node, SilenceMax); {
	case connected && s.fault != "":
		return s.fault
	case unanswered > oneWayAfter && (connected || searches):
		return fmt.Sprintf("the link %s -> %s is broken: %[2]s runs, but its raft port doesn't answer the leader", l.Node, node)
	case answered && unanswered < SilenceMax && time.Since(p.Since) > SilenceMax && l.liveness.silence(node, now) > oneWayAfter:
		return fmt.Sprintf("the link %s -> %s is broken: %[1]s answers heartbeats, but its commands don't reach the leader's raft port", node, l.Node)
	}
	return ""
}

// NoteSearch records that a member runs and searches for a leader.
func (l *Leader) NoteSearch(node string) {
	l.ranking.update(node, func(s *standing) { s.searched = time.Now() })
}

// NoteStall records that a member was replaced as the leader because it committed nothing.
func (l *Leader) NoteStall(node string) {
	l.ranking.update(node, func(s *standing) { s.notBefore = l.Clock.Elapsed() + stalledWait })
}
