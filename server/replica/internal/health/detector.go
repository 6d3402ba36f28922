package health

import "time"

// Leadership is a term and the node that was elected in it.
type Leadership struct {
	Leader string
	Term   uint64
}

// View is what a Detector knows of raft at one moment.
type View struct {
	Leadership // Leader is "" if none is known
	Now        time.Time
	Voter      bool
	Others     []string      // the other voters
	Contacts   uint64        // counts the messages of leaders, heartbeats included
	Cost       time.Duration // see Timeouts
}

// Actions are the decisions of a Detector.
type Actions struct {
	Leadership // the leader that the actions concern
	at         time.Time
	Probe      bool          // send one, and then call Probed
	Trial      bool          // run one, and then call Tried
	RoundTrip  time.Duration // for its TrialLimit
	Backoff    time.Duration // log that it delays an election, unless it is 0
	Replaced   string        // call Ranking.NoteStall with it, unless it is ""
	Polls      []Poll        // send each to the other voters but the leader, and call Count with each answer
	Won        []Poll        // begin an election
	Found      Opinion       // for all polls that Examine has left Undecided
	Wake       time.Duration // call Step again after so long, unless it is 0
}

// Detector decides when a node replaces its leader before raft's timers do. Call its other methods, except Patience, within Step.
type Detector struct {
	Node        string
	Heartbeat   time.Duration // the configured timeout; if it is 0, probes don't time out
	PollTimeout time.Duration // of a poll about a leader that is Down

	view      View
	out       Actions
	suspect   // raft's leader; without one, that of the last term or poll
	stalls    stalls
	candidate candidate
}

// suspect is the evidence about one leader.
type suspect struct {
	of         Leadership
	roundTrips roundTrips
	probe      probe
	trial      trial
	polls      [2]tally // by Failure
	campaigns  bool     // this node has won a poll; raft shows the next term only once that is on disk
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

// candidate is the node that was first to ask for this node's vote in the newest term.
type candidate struct {
	Leadership
	at      time.Time
	retried bool // it asked in the term before, too
}

// NoteCandidate records a request for this node's vote.
func (d *Detector) NoteCandidate(node string, term uint64) {
	if c := &d.candidate; term > c.Term {
		*c = candidate{Leadership{node, term}, d.view.Now, c.Leadership == Leadership{node, term - 1}}
	}
}

// Bars returns true if a node gets no pre-vote, for one of two reasons:
//
//   - It has just been replaced for a stall. Its log is often the longest.
//   - It has just had two elections in a row. Versions up to 0.4.0 time out while they write their own vote to a slow disk, and retry
//     at once for ever. Each of their terms restarts the voters' timers, so no other node would become a candidate.
func (d *Detector) Bars(node string) bool {
	c, now := d.candidate, d.view.Now
	return node == d.stalls.replaced && now.Before(d.stalls.barEnd) || node == c.Leader && c.retried && now.Sub(c.at) < yieldCosts*d.view.Cost
}
