package health

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// Ranking records which members should lead. Its times are the clock's elapsed time. It outlasts terms, and it is safe for
// concurrent use.
type Ranking struct {
	mu      sync.Mutex
	members map[string]*Standing
	// leader is the last known leader.
	leader string
	// asked is the member that was asked to take over for its priority. It is cleared when a leader is known or the transfer has failed.
	asked string
}

// Standing is what a ranking knows of one member.
type Standing struct {
	// Priority is the member's priority as a leader; it is -1 until the member has sent it.
	Priority    int
	Unfit       bool
	Connections int
	setbacks    []setback
	// Fault is the State.Fault that the member has reported.
	Fault string
	// Searched is when the member last searched for a leader.
	Searched time.Time
	// notBefore is the time before which the member's priority is ignored: see NoteStall.
	notBefore time.Duration

	// The remaining fields concern the current term of this node.

	// goal is the commit index that the member should reach.
	goal uint64
	// goalAt is when goal was set.
	goalAt time.Duration
	behind bool
	// Steady is true if the member is reachable and has caught up.
	Steady bool
	// since is when the member became steady.
	since time.Duration
}

// setback is a leadership that a member has lost, or did not get when it was asked to take over.
type setback struct {
	at time.Duration
	// to is the node that led afterwards.
	to string
}

// of returns the standing of a member. The caller holds the lock.
func (r *Ranking) of(node string) *Standing {
	if r.members[node] == nil {
		if r.members == nil {
			r.members = map[string]*Standing{}
		}
		r.members[node] = &Standing{Priority: -1}
	}
	return r.members[node]
}

// Update calls change with the standing of a member.
func (r *Ranking) Update(node string, change func(*Standing)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(r.of(node))
}

// Get returns a copy of the standing of a member.
func (r *Ranking) Get(node string) Standing {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.members[node]; s != nil {
		return *s
	}
	return Standing{Priority: -1}
}

// Rank orders the successors of a leader: by priority, but all that are unfit or behind come last. What a member has sent counts only
// while it is connected.
func (s Standing) Rank() int {
	switch {
	case s.behind || s.Unfit && s.Connections > 0:
		return -1
	case s.Connections == 0:
		return 0
	}
	return max(s.Priority, 0)
}

// BeginTerm drops what was observed in an earlier term.
func (r *Ranking) BeginTerm() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.members {
		s.goal, s.behind, s.Steady = 0, false, false
	}
}

// Observe updates the standings. progress returns the end of a member's log, and the time since the member's last answer.
func (r *Ranking) Observe(now, heartbeat time.Duration, committed uint64, progress func(node string) (index uint64, silence time.Duration)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for node, s := range r.members {
		index, silence := progress(node)
		if index >= s.goal {
			s.goal, s.goalAt = committed, now
		}
		s.behind = now-s.goalAt > lagMax
		if !s.Steady {
			s.since = now
		}
		s.Steady = silence < steadyHeartbeats*heartbeat && s.Connections > 0 && !s.behind
	}
}

// Due returns the voter that should take over now from a leader with a priority, "" if there is none.
func (r *Ranking) Due(now time.Duration, priority int, voters []string) (best string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	candidates := slices.DeleteFunc(slices.Clone(voters), func(node string) bool {
		s := r.of(node)
		return s.Priority <= priority || s.Unfit || !s.Steady || now < s.notBefore
	})
	dueAt := func(node string) time.Duration { return r.of(node).since + r.wait(r.of(node), now) }
	for _, node := range candidates {
		if dueAt(node) <= now && (best == "" || r.of(node).Priority > r.of(best).Priority) {
			best = node
		}
	}
	for _, node := range candidates {
		if best != "" && r.of(node).Priority > r.of(best).Priority && dueAt(node) <= dueAt(best)+betterWait {
			return ""
		}
	}
	return best
}

// wait returns how long a member must be steady. To give way to a higher priority, or to one that this node doesn't know, is no setback.
// The caller holds the lock.
func (r *Ranking) wait(s *Standing, now time.Duration) time.Duration {
	wait, count := backoffMin, 0
	for _, b := range s.setbacks {
		if to := r.members[b.to]; now-b.at < setbackMemory && to != nil && to.Priority >= 0 && to.Priority <= s.Priority {
			count++
			if count > setbacksFree {
				wait = min(backoffFactor*wait, steadyMax)
			}
		}
	}
	return wait
}

// Ask records that a member is asked to take over for its priority.
func (r *Ranking) Ask(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked = node
}

// NoteLeader records the leader. That is a setback for the one before it, and for a member that was asked in vain. It drops the
// nodes that are no members and have no connection.
func (r *Ranking) NoteLeader(leader string, now time.Duration, isMember func(node string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, node := range [...]string{r.leader, r.asked} {
		if node != "" && node != leader {
			s := r.of(node)
			s.setbacks = slices.DeleteFunc(s.setbacks, func(b setback) bool { return now-b.at >= setbackMemory })
			s.setbacks = append(s.setbacks, setback{now, leader})
		}
	}
	r.leader, r.asked = leader, ""
	maps.DeleteFunc(r.members, func(node string, s *Standing) bool { return s.Connections == 0 && !isMember(node) })
}

// NoteStall records that a member was replaced as the leader because it committed nothing.
func (r *Ranking) NoteStall(node string, now time.Duration) {
	r.Update(node, func(s *Standing) { s.notBefore = now + stalledWait })
}

// Link is what a leader has heard from a member.
type Link struct {
	Leader, Member string
	Now            time.Time
	// Since is when the member's last unbroken run of answers to raft began. Without such a run, it is the start of the term.
	Since time.Time
	// Until is the time of the last answer in that run. Without such a run, it is the start of the term.
	Until time.Time
	// Silence is how long the member has sent nothing on its connections for commands.
	Silence time.Duration
}

// Diagnose returns why a running member can't serve, "" if no reason is known.
func (s Standing) Diagnose(l Link) string {
	unanswered, searches := l.Now.Sub(l.Until), l.Now.Sub(s.Searched) < searchMemory && s.Searched.Sub(l.Until) > SilenceMax
	switch connected := s.Connections > 0 && l.Silence < SilenceMax; {
	case connected && s.Fault != "":
		return s.Fault
	case unanswered > oneWayAfter && (connected || searches):
		return fmt.Sprintf("the link %s -> %s is broken: %[2]s runs, but its raft port doesn't answer the leader", l.Leader, l.Member)
	case unanswered < SilenceMax && l.Now.Sub(l.Since) > SilenceMax && l.Silence > oneWayAfter:
		return fmt.Sprintf("the link %s -> %s is broken: %[1]s answers heartbeats, but its commands don't reach the leader's raft port", l.Member, l.Leader)
	}
	return ""
}
