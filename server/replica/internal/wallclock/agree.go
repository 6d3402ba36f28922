package wallclock

import "slices"

// Poll is what a leader knows of its cluster.
type Poll struct {
	Voters []Sample // of the voters that have answered, the leader's Own first
	Quorum int
	Logged int64 // cluster time of the last entry; 0 in a new cluster
	Empty  bool  // no key exists
	// Starting says that the leader doesn't serve yet, and can wait for more samples.
	Starting bool
}

// Agree corrects the cluster time by the clocks of a quorum. It returns false if it needs more samples.
func (c *Clock) Agree(p Poll) bool {
	if len(p.Voters) < p.Quorum {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.mono().Microseconds()
	if p.Starting || !c.agreed {
		c.adoptNewest(now, p.Voters)
	}
	low, high := c.bounds(&p, p.Empty || now < c.settled)
	if !c.agreed && p.Starting && high-low > tolerance {
		return false
	}
	before := c.origin
	if !c.agreed {
		before = p.Logged - now
	}
	if fullStop := !c.agreed && p.Logged != 0; fullStop || high < before-tolerance {
		c.settled = now + settleTime
	}
	c.correct(now, clamp(before, low, high))
	return true
}

// Reached returns the latest time that has certainly come if the wall clocks of a quorum are right, or 0 without a cluster time. It is
// later than the cluster time if that lags: a clock behind the cluster time is wrong, so one fewer of the other clocks can be.
func (c *Clock) Reached(voters []Sample, quorum int) int64 {
	now, agreed := c.Now()
	if !agreed {
		return 0
	}
	var ahead []int64
	for i := range voters {
		if offset := c.Offset(&voters[i]); offset < -tolerance {
			quorum--
		} else if offset > 0 {
			ahead = append(ahead, offset)
		}
	}
	if quorum < 1 || len(ahead) < quorum {
		return now
	}
	slices.Sort(ahead)
	return now + ahead[len(ahead)-quorum]
}

// adoptNewest takes the cluster time of the node that has learned it last. A node that was cut off may have missed a step.
func (c *Clock) adoptNewest(now int64, samples []Sample) {
	for _, s := range samples {
		if learned := s.Sent - s.Age; s.Cluster != 0 && (!c.agreed || learned > c.learned) {
			c.learn(now, s.Cluster-s.received, s.Cluster-s.Sent)
			c.learned = learned
		}
	}
}

// bounds returns the latest origin that the clocks of a quorum have reached, and the earliest that those of a quorum have not passed.
// Both are the leader's if a quorum confirms its clock.
func (c *Clock) bounds(p *Poll, unfiltered bool) (low, high int64) {
	var earliest, latest []int64
	confirmations := 0
	for _, s := range p.Voters {
		vote := s.Wall - s.received
		if !unfiltered {
			vote = c.nearer(s.Filtered-s.received, vote)
		}
		earliest, latest = append(earliest, vote), append(latest, vote+s.roundTrip())
		if max(distance(vote, earliest[0]), distance(vote+s.roundTrip(), earliest[0])) <= closeEnough {
			confirmations++
		}
	}
	if own := earliest[0]; confirmations >= p.Quorum && distance(own, p.Voters[0].Wall-p.Voters[0].received) <= closeEnough {
		return own, own
	}
	slices.Sort(earliest)
	slices.Sort(latest)
	return earliest[len(earliest)-p.Quorum], latest[p.Quorum-1]
}
