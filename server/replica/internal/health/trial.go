package health

import (
	"cmp"
	"time"

	"github.com/redfence/redfence/server/replica/internal/wire"
)

// trial is a follower's attempt to commit writes of its own. A leader may send heartbeats and answer probes, and still commit nothing for
// the other nodes: its disk is slow, its links drop large packets, or a firewall blocks its port. It is Stalled if no write of a trial is
// committed within TrialLimit, unless the follower's OwnDelay reached that limit too. A trial doesn't end while the follower's own disk
// hangs. Trials are repeated until one succeeds.
type trial struct {
	// began is when the first of the consecutive trials began; it is zero if none runs.
	began time.Time
	// backoff is how long the trials must fail before the leader counts as Stalled.
	backoff time.Duration
	// logged is true once the backoff has been reported for the log.
	logged bool
	// stalledAt is when the trials had failed for the whole backoff; it is zero until then.
	stalledAt time.Time
}

// stalls is what a Detector remembers across leaders.
type stalls struct {
	// checkedAt is when CheckProgress last asked for trials.
	checkedAt time.Time
	// replaced is the last leader that was Stalled at the end of its term.
	replaced string
	// replacedAt is when this node saw that term end.
	replacedAt time.Time
	// barEnd is when the replaced leader can get pre-votes again: see Bars.
	barEnd  time.Time
	backoff time.Duration
}

// TrialLimit returns how long a write of a trial may take. A trial is never shorter than an election.
func TrialLimit(heartbeat, roundTrip, cost time.Duration) time.Duration {
	return slowCommit(heartbeat) + trialRoundTrips*roundTrip + cost/TrialWrites
}

// OwnDelay returns for how long a node was held up between two observations that were planned TrialSample apart: by one message, append
// or entry, or for lack of CPU or memory. All nodes receive, write and apply the same entries, so it would lead no better. Many short
// delays don't count: a node that is busy with them would serve every command.
func OwnDelay(a, b *Observation) time.Duration {
	// An append of the usual length doesn't explain a connection to the leader that carries nothing at all.
	explains := b.ServedBy != "" && b.LinkSilence < wire.AliveInterval+Tick || b.AppendTime > 2*b.Fsync
	appending := a.Appends == b.Appends && (a.Appends%2 == 1 && explains || a.Inflow != b.Inflow)
	applying := a.Applied < a.Queued && (a.Applied == b.Applied || b.Replaying)
	if appending || applying || b.SavesMembers || b.OutOfMemory {
		return b.Mono - a.Mono
	}
	return max(b.Mono-a.Mono-TrialSample, 0)
}

// CheckProgress has all voters run trials. The leader calls it too, if its own work waits.
func (d *Detector) CheckProgress() {
	if d.view.Leader == "" || d.view.Now.Sub(d.stalls.checkedAt) < trialInterval {
		return
	}
	d.stalls.checkedAt, d.polls[Stalled].due = d.view.Now, d.isStalled()
	d.startTrials()
	if !d.isStalled() {
		d.out.Polls = append(d.out.Polls, Poll{Leadership: d.of, Failure: Stalled})
	}
}

func (d *Detector) startTrials() {
	if !d.follows() || !d.trial.began.IsZero() {
		return
	}
	d.trial.began, d.out.Trial = d.view.Now, true
	d.startProbe()                                                     // corrects a round trip that was measured during a fault
	if since := d.view.Now.Sub(d.stalls.barEnd); since < stallMemory { // the last election has not helped
		d.trial.backoff = min(max(backoffFactor*d.stalls.backoff, backoffMin), stallWaitMax)
	} else if since > backoffMemory {
		d.stalls.backoff = 0
	}
}

// Tried records the result of the trial that some Actions have asked for.
func (d *Detector) Tried(a Actions, failed bool) {
	switch t := &d.trial; {
	case a.Leadership != d.of || d.campaigns: // barReplaced needs the finding
		return
	case !failed || !d.follows():
		*t = trial{}
		return
	case d.roundTrips.fastest > a.RoundTrip: // a new leader has turned out to be more distant
	case d.view.Now.Sub(t.began) >= t.backoff:
		d.polls[Stalled].due, t.stalledAt = true, cmp.Or(t.stalledAt, d.view.Now)
	case !t.logged:
		t.logged, d.out.Backoff = true, t.backoff
	}
	d.out.Trial = true
}

func (d *Detector) isStalled() bool { return !d.trial.stalledAt.IsZero() }

// barReplaced notes the end of a stalled leader's term. While that leader is barred, the end follows the cost of an election.
func (d *Detector) barReplaced() {
	s, now := &d.stalls, d.view.Now
	if d.isStalled() && d.view.Term > d.of.Term {
		s.replaced, s.replacedAt, s.backoff = d.of.Leader, now, max(s.backoff, d.trial.backoff)
		d.out.Replaced, d.trial = d.of.Leader, trial{}
	}
	if d.out.Replaced != "" || now.Before(s.barEnd) {
		s.barEnd = s.replacedAt.Add(max(barHeartbeats*d.Heartbeat+barCosts*d.view.Cost, now.Sub(s.replacedAt)))
	}
}
