package health

import (
	"cmp"
	"slices"
	"time"
)

// A voter that finds the leader Down or Stalled polls the other voters, and each of them checks the leader itself. An early election begins
// if a quorum agrees and no voter objects within objectionWait. The leader has no part in that, since a transfer needs its disk and its
// links. Whatever fails here is left to raft's timers.
//
// A voter objects if the leader answers its probe, if it knows a newer term, or if it is the better candidate; then it polls in its turn. A
// voter without a failed trial only abstains: it can't keep a leader that a quorum can't use. A poll changes no term, so a single voter
// behind a firewall can't depose the leader. A quorum behind one can, but it could not forward commands anyway.
//
// A new leader may serve while the old one still runs, and long before its heartbeat timeout. No promise depends on that
// timeout:
//
//   - An early election is an ordinary Raft election, with one vote a term and the comparison of logs. A deposed leader commits nothing,
//     because a quorum refuses its term (promises 1, 3 and 4).
//   - Leases expire by the stamps of committed entries. The new leader's clock starts at the last stamp, after that stamp was made. An
//     early election only reduces the time by which leases are lengthened (promise 2).
//   - Reads use no leader lease. A deposed leader gets no quorum for a message that it sent after the read arrived (promise 5). Raft's
//     LeaderLeaseTimeout only makes a leader without a quorum step down.
//   - For subscriber leases and waits, a leader measures a node's inactivity from the start of its own service at the earliest. An
//     earlier leader renewed a subscriber lease only by a read that a quorum confirmed before this election, and the lease counts from
//     the sending of that read. So the lease expires before the new leader leaves the node out.

// Failure is what a leader is suspected of.
type Failure int

// The failures.
const (
	Down    Failure = iota // see probe
	Stalled                // see trial
)

// Opinion is the result of a probe, or the answer to a poll.
type Opinion int

// The opinions.
const (
	Undecided Opinion = iota // the probe still runs
	Abstains
	Agrees // the leader has failed
	Objects
)

// Poll asks a voter whether a leader has failed.
type Poll struct {
	Leadership
	Failure Failure
	// Number identifies the poll among this node's polls. It is 0 if the poll only starts trials.
	Number int
}

// tally is this node's poll about one Failure.
type tally struct {
	due, runs, sent bool
	number          int
	began, quorumAt time.Time
	// needed is how many more voters must agree for a quorum.
	needed int
	// pending is how many voters have not answered yet.
	pending int
}

// CheckLeader begins a poll if a node is the leader: its connection is lost, or a command has had no answer for Patience.
func (d *Detector) CheckLeader(node string) {
	if d.follows() && node == d.of.Leader {
		d.polls[Down].due = true
	}
}

// evidence returns this node's opinion as a candidate. A silent leader is Down only after the cost of an election, since a shorter pause
// costs less. Voters don't wait for that, so that a voter with a slow disk holds up no candidate with a fast one.
func (d *Detector) evidence(f Failure) Opinion {
	switch {
	case !d.mayStand() || f == Stalled && !d.isStalled():
		return Abstains
	case f == Stalled || d.finding() == Agrees && d.probe.silence >= d.view.Cost:
		return Agrees
	}
	return d.probe.answer
}

func (d *Detector) mayStand() bool { return d.view.Voter && d.view.Term == d.of.Term }

func (d *Detector) runPoll(f Failure, timeout time.Duration) {
	t, now := &d.polls[f], d.view.Now
	if t.runs {
		t.runs = d.advance(f, timeout)
	}
	if t.due && !t.runs {
		*t = tally{number: t.number + 1, began: now, needed: (len(d.view.Others) + 1) / 2, pending: len(d.view.Others)}
		if slices.Contains(d.view.Others, d.of.Leader) {
			t.pending--
		}
		if f == Down && d.mayStand() {
			d.startProbe()
			d.probe.answer = Undecided
		}
		t.runs = d.advance(f, timeout)
	}
}

// advance sends a poll or decides it, when that is due. It returns false if the poll is over.
func (d *Detector) advance(f Failure, timeout time.Duration) bool {
	t, own := &d.polls[f], d.evidence(f)
	switch p := (Poll{d.of, f, t.number}); {
	case own == Abstains || own == Objects || t.needed > t.pending:
		return false
	case own == Agrees && t.needed <= 0:
		t.quorumAt = cmp.Or(t.quorumAt, d.view.Now)
		if t.pending > 0 && !d.hasPassed(t.quorumAt, objectionWait) {
			return true
		}
		d.out.Won, t.due, d.campaigns = append(d.out.Won, p), false, true
		return false
	case !t.sent && (own == Agrees || d.hasPassed(t.began, d.Patience())): // the probes of all voters time out side by side
		t.sent, d.out.Polls = true, append(d.out.Polls, p)
	}
	return !d.hasPassed(t.began, timeout)
}

// Count records a voter's answer to a poll of this node.
func (d *Detector) Count(p Poll, answer Opinion) {
	if t := &d.polls[p.Failure]; p.Leadership == d.of && p.Number == t.number && t.runs {
		t.pending, t.runs = t.pending-1, answer != Objects
		if answer == Agrees {
			t.needed--
		}
	}
}

// Examine returns what this node finds for another node's probe or poll. If that is Undecided, Actions.Found will have it.
func (d *Detector) Examine(p Poll) Opinion {
	d.turnTo(p.Leadership)
	switch {
	case p.Failure == Stalled && p.Leadership == d.of:
		d.startTrials()
		return d.evidence(Stalled)
	case d.view.Leader == d.Node || d.view.Term > p.Term:
		return Objects
	case p.Leader == d.Node:
		return Agrees
	}
	d.startProbe()
	return Undecided
}

// Answer returns the answer to a candidate's poll, once this node has found the failure too. ahead compares this node's log with the
// candidate's. Of two equal logs the higher id wins, in all versions.
//
// Logs can't be compared during a stall, since they grow, so ahead is 0. If the candidate lacks entries, its term still deposes the
// leader, and raft's timers elect another node. A voter that has long found the stall gives way: its own poll has failed. Two such
// voters must not both win, since a split vote costs an election timeout.
func (d *Detector) Answer(p Poll, candidate string, ahead int) Opinion {
	stands := d.mayStand() && p.Leadership == d.of
	if p.Failure == Stalled {
		stands = d.view.Now.Sub(d.trial.stalledAt) < stallPollHeartbeats*d.Heartbeat
	}
	switch {
	case d.view.Term > p.Term: // an election has begun during the probe, perhaps this node's own
		return Objects
	case stands && cmp.Or(ahead, cmp.Compare(d.Node, candidate)) > 0:
		d.polls[p.Failure].due = true
		return Objects
	case ahead > 0 || p.Failure == Stalled && d.campaigns:
		return Abstains // it would refuse its vote
	case p.Failure == Stalled && d.Node < candidate && candidate != p.Leader: // their polls may have crossed; a leader only requests trials
		d.polls[Stalled].runs, d.polls[Stalled].due = false, false
	}
	return Agrees
}
