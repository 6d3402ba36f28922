package health

import (
	"fmt"
	"time"
)

// Event is what has just happened at a node. The zero value is the passing of time.
type Event struct {
	// Vote is how long a write of this node's term and vote, or a request for a vote, has taken.
	Vote time.Duration
	// Append is how long an append has taken. It matters only if it is at least SlowWrite.
	Append time.Duration
	// Starved is true if the process has lost over half of its time, as by CPU starvation.
	Starved bool
	Elected bool
	// CaughtUp is true if the node has just caught up, after its start or after a lapse.
	CaughtUp bool
	// Covers is the value that State.Lapses had when the catch-up began. It is valid only with CaughtUp.
	Covers uint64
}

// Observation is what a node knows at one moment.
type Observation struct {
	Event
	// Now is the elapsed time without the pauses of the process.
	Now time.Duration
	// Mono is the elapsed time including the pauses of the process.
	Mono time.Duration
	// Running is true if raft has started and the node has not closed.
	Running bool

	Term uint64
	// Leader is the leader that raft knows.
	Leader string
	// ServedBy is the leader that takes this node's commands.
	ServedBy string
	// Silence is the time since raft's last contact with a leader.
	Silence time.Duration
	// LinkSilence is how long the leader has sent nothing on the connection for commands.
	LinkSilence time.Duration
	// ReadDelay is how long reads have waited while the leader has sent nothing on that connection.
	ReadDelay time.Duration
	// Batch is the sequence number of the oldest batch without a result, or 0 if there is none.
	Batch uint64

	// Last is the index of the last entry in the log.
	Last uint64
	// Queued is the index of the last entry that was given to the state machine.
	Queued uint64
	// Applied is the index of the last entry that the state machine has applied.
	Applied uint64
	// Appends counts the starts and ends of appends, so it is odd during an append.
	Appends uint64
	// Deliveries counts the starts and ends of the deliveries of a leader's messages, heartbeats aside, so it is odd during a delivery.
	Deliveries uint64
	// Inflow rises while a long message arrives.
	Inflow                          uint64
	Loading, Replaying, OutOfMemory bool
	// SavesMembers is true while the state machine waits for the file of the members to be written, as it also does on the leader.
	SavesMembers bool

	// Write describes the oldest write in progress.
	Write string
	// WriteTime is how long that write has taken so far.
	WriteTime time.Duration
	// AppendTime is how long the append in progress has taken so far.
	AppendTime time.Duration
	// Fsync is the duration of a recent fsync.
	Fsync time.Duration
}

// State is the health of a node, and the observation that led to it.
type State struct {
	Observation
	Timeouts

	// Fault says why the node can't serve although it knows a leader, and stays the same while that lasts. Faults depend on progress,
	// not on latency: under an overload that all nodes share, they stay ready, so that holders can release.
	Fault string
	// WorkWaits is true if work waits for the leader: see Detector.CheckProgress.
	WorkWaits bool
	// Fit is true if the node is fit to lead. Without it, the leader would transfer leadership to a node that loses it again.
	Fit bool
	// SlowDisk is true if a recent write was slow and the node is not Hung. Work that waits for the disk is late, but will succeed.
	SlowDisk bool
	// Resign tells the node to transfer leadership now. It is set in a single State, and is not repeated in the next.
	Resign bool

	// Hung means that the node neither sends nor answers heartbeats, and steps down. Raft would not notice a hung append, since heartbeats
	// go on beside it: a leader would keep its followers, and leases would expire although no renewal can be committed.
	Hung bool
	// HungAlone means that new clients should go to the other nodes, since a node that can't append may lack changes of the users. If no
	// other node serves either, it stays reachable, and its status gives the reason.
	HungAlone bool

	// Lapses counts the lapses. A lapse is a time without a leader, or a pause, after which a leader believes for a moment that it still
	// leads. The node may then lack committed entries, on which logins depend.
	Lapses uint64
	// Current is true if the node has caught up since its start and its last lapse.
	Current bool
	// CatchUp is true if the node must catch up now.
	CatchUp bool
	// ServedAt is when a leader last served the node.
	ServedAt time.Duration
	// OutOfTouch is true if Silence has exceeded SilenceMax for at least a Tick.
	OutOfTouch bool
	// CutOff is true if the node is OutOfTouch and Silence exceeds CutOffAfter.
	CutOff bool
	// Leaderless is true if the node has had no leader for longer than a command waits, and longer than an election takes.
	Leaderless bool
	// Refuses is true if the node refuses new commands because they would wait in vain. Some Redlock clients wait for every seat.
	Refuses bool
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
	Node, LogPath string
	// Heartbeat is the configured heartbeat timeout.
	Heartbeat time.Duration
	// NoLeaderWait is the configured time for which a command waits for a leader.
	NoLeaderWait time.Duration

	last                                        State
	timer                                       timer
	commands, commits, entries, catchUp, silent Meter
	// unanswered is like commands, but measures on the clock withLeader.
	unanswered Meter
	// withLeader is a clock that stands still while no leader is known.
	withLeader                                 time.Duration
	loadedAt, unfitUntil, slowUntil, lateUntil time.Duration
	// covered is the Event.Covers of the last catch-up.
	covered uint64
	// slowAppends is the last value of Observation.Appends at which a slow append still counts.
	slowAppends                uint64
	caughtUp, resignedInReplay bool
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
