package fsm

import (
	"errors"
	"fmt"
)

// Refounding describes the new cluster that Refound creates from a backup.
type Refounding struct {
	Cluster string // the new one's id
	Node    string // its only member
	Tokens  uint64 // the next fencing token is above it
	Wall    int64  // microseconds since 1970
}

// Refound begins a new cluster with the state of a backup. It keeps keys, locks and their remaining leases, and drops the former
// members, their blocked commands, and the streams of proxies. An error changes nothing.
func (s *State) Refound(r *Refounding) error {
	switch {
	case s.cluster.Cluster == "" || s.applied == 0:
		return errors.New("the data is from a node that had not yet joined a cluster: use a later backup, or another node's data")
	case s.applied >= refoundIndexMax:
		return fmt.Errorf("the log index %d is too high to restore: it must be below %d", s.applied, uint64(refoundIndexMax))
	case r.Tokens <= s.tokens:
		return fmt.Errorf("the token floor %d is too low: it must be above the last fencing token, %d", r.Tokens, s.tokens)
	case r.Tokens > TokenFloorMax:
		return fmt.Errorf("the token floor %d is too high: the maximum is %d", r.Tokens, uint64(TokenFloorMax))
	}
	clear(s.members)
	clear(s.producers)
	clear(s.producersByID)
	s.waiters = waiters{arrivals: s.waiters.arrivals}
	s.waiters.init()
	s.voters = Membership{Index: 1, Voters: []string{r.Node}}
	s.refoundSettings(r.Node)
	s.cluster.Cluster, s.tokens = r.Cluster, r.Tokens
	s.clock.wall = max(s.clock.wall, r.Wall)
	// A watcher that resumes from a position of the old cluster sees this gap, and learns that it has missed events.
	s.applied += RefoundGap
	s.streams = streams{horizon: s.applied}
	return nil
}
