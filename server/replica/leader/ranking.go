package leader

import (
	"slices"
	"sync"
	"time"
)

const (
	// steadyMin is how long a member must be in touch and caught up before its priority gets it the leadership. After setbacksFree
	// setbacks within setbackMemory, each further one multiplies the time by backoffFactor, up to steadyMax.
	steadyMin     = 5 * time.Second
	steadyMax     = 5 * time.Minute
	setbacksFree  = 2
	setbackMemory = time.Hour
	backoffFactor = 4
	// betterWait is how much longer a member waits if one of a higher priority is about to be due. That saves a second handover.
	betterWait = 2 * time.Second
	// lagMax is how long a member may lack a committed entry and still count as caught up.
	lagMax = time.Second
)

// ranking records which members should lead. Its times are the clock's elapsed time. It outlasts terms, and it is safe for
// concurrent use.
type ranking struct {
	mu      sync.Mutex
	members map[string]*standing
	leader  string // the last one that was known
	asked   string // to take over for its priority, until a leader is known or the handover has failed
}

// standing is what a ranking knows of one member.
type standing struct {
	priority    int // -1 until the member has sent it
	unfit       bool
	connections int
	setbacks    []setback
	fault       string        // as it has reported
	searched    time.Time     // see NoteSearch
	notBefore   time.Duration // see NoteStall

	// The rest is about the present term of this node.
	goal   uint64        // commit index that the member should reach
	goalAt time.Duration // when it was set
	behind bool
	steady bool          // in touch and caught up
	since  time.Duration // when it became steady
}

// setback is a leadership that a member has lost, or did not get when it was asked to take over.
type setback struct {
	at time.Duration
	to string // the node that led afterwards
}

// of returns the standing of a member. The caller holds the lock.
func (r *ranking) of(node string) *standing {
	if r.members[node] == nil {
		if r.members == nil {
			r.members = map[string]*standing{}
		}
		r.members[node] = &standing{priority: -1}
	}
	return r.members[node]
}

// update calls change with the standing of a member.
func (r *ranking) update(node string, change func(*standing)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(r.of(node))
}

// get returns a copy of the standing of a member.
func (r *ranking) get(node string) standing {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.members[node]; s != nil {
		return *s
	}
	return standing{priority: -1}
}

// rank orders the successors of a leader: by priority, but all that are unfit or behind come last. What a member has sent counts only
// while it is connected.
func (s standing) rank() int {
	switch {
	case s.behind || s.unfit && s.connections > 0:
		return -1
	case s.connections == 0:
		return 0
	}
	return max(s.priority, 0)
}

// beginTerm drops what was observed in an earlier term.
func (r *ranking) beginTerm() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.members {
		s.goal, s.behind, s.steady = 0, false, false
	}
}

// observe updates the standings, and returns the highest priority of a member. progress returns the end of a member's log, and whether
// the member has answered lately.
func (r *ranking) observe(now time.Duration, committed uint64, progress func(node string) (index uint64, answers bool)) (highest int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for node, s := range r.members {
		index, answers := progress(node)
		if index >= s.goal {
			s.goal, s.goalAt = committed, now
		}
		s.behind = now-s.goalAt > lagMax
		if !s.steady {
			s.since = now
		}
		s.steady = answers && s.connections > 0 && !s.behind
		highest = max(highest, s.priority)
	}
	return highest
}

// due returns the voter that should take over now from a leader with a priority, "" if there is none.
func (r *ranking) due(now time.Duration, priority int, voters []string) (best string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	candidates := slices.DeleteFunc(slices.Clone(voters), func(node string) bool {
		s := r.of(node)
		return s.priority <= priority || s.unfit || !s.steady || now < s.notBefore
	})
	dueAt := func(node string) time.Duration { return r.of(node).since + r.wait(r.of(node), now) }
	for _, node := range candidates {
		if dueAt(node) <= now && (best == "" || r.of(node).priority > r.of(best).priority) {
			best = node
		}
	}
	for _, node := range candidates {
		if best != "" && r.of(node).priority > r.of(best).priority && dueAt(node) <= dueAt(best)+betterWait {
			return ""
		}
	}
	return best
}

// wait returns how long a member must be steady. To give way to a higher priority, or to one that this node doesn't know, is no setback.
// The caller holds the lock.
func (r *ranking) wait(s *standing, now time.Duration) time.Duration {
	wait, count := steadyMin, 0
	for _, b := range s.setbacks {
		if to := r.members[b.to]; now-b.at < setbackMemory && to != nil && to.priority >= 0 && to.priority <= s.priority {
			if count++; count > setbacksFree {
				wait = min(backoffFactor*wait, steadyMax)
			}
		}
	}
	return wait
}

// ask records that a member is asked to take over for its priority.
func (r *ranking) ask(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked = node
}

// noteLeader records the leader. That is a setback for the one before it, and for a member that was asked in vain.
func (r *ranking) noteLeader(leader string, now time.Duration) {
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
}

// retain drops the nodes that are no members and have no connection.
func (r *ranking) retain(isMember func(node string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for node, s := range r.members {
		if s.connections == 0 && !isMember(node) {
			delete(r.members, node)
		}
	}
}
