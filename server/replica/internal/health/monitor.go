package health

import (
	"fmt"
	"time"
)

// Event is what has just happened at a node. The zero value is the passing of time.
type Event struct {
	Vote     time.Duration // a write of this node's term and vote, or a request for a vote, has taken so long
	Append   time.Duration // an append has taken so long; it matters from SlowWrite
	Starved  bool          // the process has lost over half of its time
	Elected  bool
	CaughtUp bool   // after the start, or after a lapse
	Covers   uint64 // with CaughtUp: State.Lapses when the catch-up began
}

// Observation is what a node knows at one moment.
type Observation struct {
	Event
	Now, Mono time.Duration // without and with the pauses of the process
	Running   bool          // raft has started, and the node has not closed

	Term             uint64
	Leader, ServedBy string        // the leader that raft knows, and the one that takes this node's commands
	Silence          time.Duration // since raft's last contact with a leader
	LinkSilence      time.Duration // of the connection for commands
	ReadDelay        time.Duration // for which reads have waited during that
	Batch            uint64        // the oldest one without a result, 0 if there is none

	Last, Queued, Applied           uint64 // indexes: in the log, given to the state machine, and applied by it
	Appends, Deliveries             uint64 // count the begins and ends of appends and of a leader's messages: odd during one
	Inflow                          uint64 // rises while a long message arrives
	Loading, Replaying, OutOfMemory bool
	SavesMembers                    bool // the state machine waits for the file of the members, as it does on the leader

	Write                        string        // the oldest one in progress
	WriteTime, AppendTime, Fsync time.Duration // of that write, of the append in progress, and of a recent fsync
}

// State is the health of a node, and the observation that led to it.
type State struct {
	Observation
	Timeouts

	// Fault says why the node can't serve although it knows a leader, and stays the same while that lasts. Faults depend on progress,
	// not on latency: under an overload that all nodes share, they stay ready, so that holders can release.
	Fault     string
	WorkWaits bool // for the leader: see Detector.CheckProgress
	Fit       bool // to lead; else the leader would transfer leadership to a node that loses it again
	SlowDisk  bool // a recent write was slow, and none is Hung: work that waits for it is late, but will succeed
	Resign    bool // transfer leadership now; only one State has it

	// Hung means that the node neither sends nor answers heartbeats, and steps down. Raft would not notice a hung append, since heartbeats
	// go on beside it: a leader would keep its followers, and leases would expire although no renewal can be committed.
	Hung bool
	// HungAlone means that new clients should go to the other nodes, since a node that can't append may lack changes of the users. If no
	// other node serves either, it stays reachable, and its status gives the reason.
	HungAlone bool

	// A lapse is a time without a leader, or a pause, after which a leader believes for a moment that it still leads. The node may then
	// lack committed entries, on which logins depend.
	Lapses             uint64
	Current, CatchUp   bool          // it has caught up since its start and its last lapse; it should do so now
	ServedAt           time.Duration // when it last had a leader
	OutOfTouch, CutOff bool          // Silence exceeds SilenceMax, and CutOffAfter
	Leaderless         bool          // for longer than a command waits, and than an election takes
	Refuses            bool          // new commands would wait in vain; some Redlock clients wait for every seat
}

// HasLeader returns true if a leader serves a node. A connection to a hung leader stays open, so a silent leader doesn't count.
func HasLeader(servedBy string, silence time.Duration) bool {
	return servedBy != "" && silence <= SilenceMax
}

// IsLapse returns true if an observation with this Mono and Silence would show a lapse.
func (s *State) IsLapse(mono, silence time.Duration) bool { return max(mono-s.Mono, silence) > lagMax }

// Meter measures how long some work has waited without progress.
type Meter struct {
	waits    bool
	position uint64
	since    time.Duration
}

// StuckFor records the state of the work, and returns how long it has waited at this position.
func (m *Meter) StuckFor(now time.Duration, position uint64, waits bool) time.Duration {
	if !waits || !m.waits || position != m.position {
		m.since = now
	}
	m.waits, m.position = waits, position
	return now - m.since
}

// Monitor computes the State of one node.
type Monitor struct {
	Node, LogPath           string
	Heartbeat, NoLeaderWait time.Duration // as configured

	last                                        State
	timer                                       timer
	commands, commits, entries, catchUp, silent Meter
	unanswered                                  Meter         // like commands, but on the clock withLeader
	withLeader                                  time.Duration // stands still while no leader is known
	loadedAt, unfitUntil, slowUntil, lateUntil  time.Duration
	covered, slowAppends                        uint64 // see Event.Covers; the last value of Appends at which a slow append counts
	caughtUp, resignedInReplay                  bool
}

// Observe returns the state from now on. It must be called with each Tick, and may be called more often.
func (m *Monitor) Observe(o Observation) State {
	s := State{Observation: o, Timeouts: m.timer.observe(&o, m.Heartbeat), Lapses: m.last.Lapses, ServedAt: m.last.ServedAt}
	m.checkContact(&s)
	m.checkFitness(&s)
	if o.Running {
		m.checkProgress(&s, m.checkDisk(&s))
	}
	m.last = s
	return s
}

func (m *Monitor) checkContact(s *State) {
	if s.CaughtUp {
		m.caughtUp, m.covered = true, s.Covers
	}
	lapse := m.caughtUp && m.last.IsLapse(s.Mono, s.Silence)
	if lapse {
		s.Lapses++
	}
	s.Current, s.CatchUp = m.caughtUp && m.covered == s.Lapses, !lapse && m.covered != s.Lapses
	// Raft notes the end of a leadership as a contact, but a moment after it. After a pause, too, the next heartbeat must be read first.
	s.OutOfTouch = m.silent.StuckFor(s.Now, 0, s.Silence > SilenceMax) >= Tick
	s.CutOff = s.OutOfTouch && s.Silence > CutOffAfter
	if HasLeader(s.ServedBy, s.Silence) {
		s.ServedAt = s.Now
	}
	if s.Loading {
		m.loadedAt = s.Now
	}
	s.Leaderless = s.Now-max(s.ServedAt, m.loadedAt) >= max(m.NoLeaderWait, ElectionHeartbeats*m.Heartbeat)
	s.Refuses = s.Leaderless && s.ServedBy == ""
}

func (m *Monitor) checkFitness(s *State) {
	if s.Starved || max(s.Append, s.AppendTime) >= SlowWrite {
		m.unfitUntil = s.Now + unfitFor
	}
	s.Fit = m.caughtUp && s.Now >= m.unfitUntil // a node that has caught up replays nothing
	s.Resign = s.Starved && s.ServedBy == m.Node
	if s.Elected && s.Replaying && !m.resignedInReplay { // once, since all nodes replay after a full restart
		s.Resign, m.resignedInReplay = true, true
	}
}

// checkDisk returns the write that is slow, "" if there is none. An append counts until the next one has ended, so that a slow node isn't
// ready between its writes.
func (m *Monitor) checkDisk(s *State) (slow string) {
	if max(s.Append, s.AppendTime) > unreadyWrite {
		m.slowUntil, m.slowAppends = s.Now+HungAfter, (s.Appends+1)|1
	}
	if s.WriteTime > unreadyWrite {
		slow = s.Write
	} else if s.Now < m.slowUntil && s.Appends <= m.slowAppends {
		slow = "append to the log " + m.LogPath
	}
	blocked := s.WriteTime > HungAfter && s.Silence > lagMax || m.last.HungAlone && slow != ""
	s.Hung, s.HungAlone = s.AppendTime > HungAfter, blocked && s.ServedBy != "" && s.ServedBy != m.Node
	if s.WriteTime >= SlowWrite {
		m.lateUntil = s.Now + lateFor
	}
	s.SlowDisk = s.Now < m.lateUntil && !s.Hung
	return slow
}

func (m *Monitor) checkProgress(s *State, slow string) {
	leads, limit := s.Leader == m.Node, stuckCommits*slowCommit(m.Heartbeat)
	follows := s.Leader != "" && !leads
	commands := m.commands.StuckFor(s.Now, s.Batch, s.Batch != 0 && s.Leader != "")
	if s.Leader != "" {
		m.withLeader += s.Now - m.last.Now
	}
	// A new leader gets the full time before commands are refused, but only a result makes the node ready again.
	unanswered := m.unanswered.StuckFor(m.withLeader, s.Batch, s.Batch != 0)
	commits := m.commits.StuckFor(s.Now, s.Applied, leads && (s.Applied < s.Last || s.Appends%2 == 1))
	entries := m.entries.StuckFor(s.Now, s.Deliveries+s.Inflow, follows) // it gets a message every second, if only an empty one
	catchUp := m.catchUp.StuckFor(s.Now, 0, follows && m.covered != s.Lapses)
	// A node that the leader doesn't serve is not ready, and gets no work that could wait.
	s.WorkWaits = max(commands, commits, s.ReadDelay, s.Now-s.ServedAt) >= slowCommit(m.Heartbeat)-Tick || s.LinkSilence > SilenceMax
	s.Refuses = s.Refuses || follows && commands > max(limit, stuckCommits*s.Fsync)
	switch {
	case s.Hung:
		s.Fault = fmt.Sprintf("the disk is slow or hung: %s has taken over %v", slow, HungAfter)
	case slow != "" && (!leads || commits > limit): // a slow leader is replaced, unless all disks are slow
		s.Fault = fmt.Sprintf("the disk is slow: %s has taken over %v", slow, unreadyWrite)
	case commits > limit:
		s.Fault = fmt.Sprintf("the leader has committed no entry for over %v", limit)
	case entries > limit && s.Deliveries%2 == 1:
		s.Fault = fmt.Sprintf("it is behind: a snapshot or an entry has taken over %v", limit)
	case entries > limit:
		s.Fault = fmt.Sprintf("the link %s -> %s carries heartbeats but no entries: check its MTU and its packet loss", s.Leader, m.Node)
	case follows && unanswered > limit:
		s.Fault = fmt.Sprintf("commands on the link %s -> %s have had no result for over %v", m.Node, s.Leader, limit)
	case catchUp > limit/2:
		s.Fault = "it is behind: new clients wait until it has caught up"
	}
}
