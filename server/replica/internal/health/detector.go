package health

import "time"

// Leadership is a term and the node that was elected in it.
type Leadership struct {
	Leader string
	Term   uint64
}

// View is what a Detector knows of raft at one moment.
type View struct {
	// Leadership is raft's leader and term. Leader is "" if no leader is known.
	Leadership
	Now   time.Time
	Voter bool
	// Others lists the other voters.
	Others []string
	// Contacts counts the messages received from leaders, heartbeats included.
	Contacts uint64
	// Cost is the cost of an election: see Timeouts.
	Cost time.Duration
}

// Actions are the decisions of a Detector.
type Actions struct {
	// Leadership is the leader that the actions concern.
	Leadership
	at time.Time
	// Probe tells the caller to send a probe, and then to call Probed.
	Probe bool
	// Trial tells the caller to run a trial, and then to call Tried.
	Trial bool
	// RoundTrip is the round-trip time for the trial's TrialLimit.
	RoundTrip time.Duration
	// Backoff is the backoff that delays an election. The caller logs it unless it is 0.
	Backoff time.Duration
	// Replaced is the leader that was replaced for a stall. The caller passes it to Ranking.NoteStall unless it is "".
	Replaced string
	// Polls lists the polls to send to all other voters except the leader. The caller calls Count with each answer.
	Polls []Poll
	// Won lists the polls that this node has won. Each tells the caller to begin an election.
	Won []Poll
	// Found is the result for all polls that Examine has left Undecided.
	Found Opinion
	// Wake is the time after which the caller must call Step again, unless it is 0.
	Wake time.Duration
}

// Detector decides when a node replaces its leader before raft's timers do. Call its other methods, except Patience, within Step.
type Detector struct {
	Node string
	// Heartbeat is the configured heartbeat timeout. If it is 0, probes don't time out.
	Heartbeat time.Duration
	// PollTimeout is the timeout of a poll about a leader that is Down.
	PollTimeout time.Duration

	view View
	out  Actions
	// suspect is the evidence about raft's leader. If raft has none, it concerns the leader of the last term or poll.
	suspect
	stalls stalls
}

// suspect is the evidence about one leader.
type suspect struct {
	of         Leadership
	roundTrips roundTrips
	probe      probe
	trial      trial
	// polls holds this node's poll for each Failure.
	polls [2]tally
	// campaigns is true once this node has won a poll. Raft shows the next term only when that term is on disk.
	campaigns bool
}

// Step takes a view and an event, which calls another method or none, and returns what the node must do.
func (d *Detector) Step(v View, event func(*Detector)) Actions {
	d.countSilence(v)
	d.view, d.out = v, Actions{at: v.Now}
	d.barReplaced()
	if v.Term > d.of.Term || !d.probe.runs { // a poll may concern a term that raft has missed
		d.turnTo(v.Leadership)
	}
	event(d)
	d.out.Leadership, d.out.RoundTrip, d.out.Found = d.of, d.roundTrips.fastest, d.finding()
	d.runPoll(Down, d.PollTimeout)
	d.runPoll(Stalled, stallPollHeartbeats*d.Heartbeat)
	d.runProbes()
	return d.out
}

// turnTo makes a leader the suspect, unless its term is over.
func (d *Detector) turnTo(l Leadership) {
	if l.Leader != "" && l != d.of && l.Term >= d.view.Term {
		d.suspect = suspect{of: l, probe: probe{answer: Abstains}}
	}
}

// follows returns true if raft has the suspect as its leader, and that is another node.
func (d *Detector) follows() bool {
	return d.view.Leadership == d.of && d.of.Leader != "" && d.of.Leader != d.Node
}

// hasPassed returns true if wait has passed since a time. Otherwise it asks for a Step then.
func (d *Detector) hasPassed(since time.Time, wait time.Duration) bool {
	left := since.Add(wait).Sub(d.view.Now)
	if left > 0 && (d.out.Wake == 0 || left < d.out.Wake) {
		d.out.Wake = left
	}
	return left <= 0
}

// Bars returns true if a node gets no pre-vote, because it has just been replaced for a stall. Its log is often the longest.
func (d *Detector) Bars(node string) bool {
	return node == d.stalls.replaced && d.view.Now.Before(d.stalls.barEnd)
}
