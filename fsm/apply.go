package fsm

import (
	"cmp"
	"strings"

	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// usualEvents bounds the capacity that an entry's events get beforehand.
const usualEvents = 1024

// Apply applies the log's entry at index, of the given term. An error means
// that this binary can't read the entry: nothing was changed, and the node must
// stop rather than skip it. Entries must come in the order of the log; one at
// or below Applied is not applied again.
func (s *State) Apply(index, term uint64, data []byte) (Result, error) {
	if index <= s.applied {
		return Result{Index: index}, nil
	}
	defer s.arena.Reset()
	e, err := entry.Decode(data, &s.arena)
	if err != nil {
		return Result{}, err
	}
	res := Result{Index: index, Term: term}
	previous, previousWall := s.applied, s.clock.wall
	s.observer.reset()
	if rule.StarsKept.In(data[0]) && !rule.StarsKept.In(s.format) {
		s.users = s.users.WithTrailingStarsAsAllKeys()
	}
	s.beginRecords(data[0])
	s.applied, s.entry, s.format = index, data[0], max(s.format, data[0])
	s.seed, s.memoryMax, s.budget = e.Seed, e.MemoryMax, s.budgetOf(e)
	// The events of the last entry belong to its Result. This entry will have about as many.
	s.events = make([]Event, 0, min(len(s.events), usualEvents))
	s.woken, s.faults, s.spent, s.replied, s.served = nil, nil, 0, 0, serveCosts{}
	if e.SharesBudget {
		s.replied = int(s.used.replied) * repliedUnit
	}
	if e.Kind != TermStart {
		s.clock.advance(e.Stamp, term, s.IsEmpty(), s.has(rule.WallStepsBack))
		s.scans.active = true
		s.expire()
		s.streams.expire(s.clock.now)
		s.serve()
		s.serveLocks()
	}
	switch e.Kind {
	case Batches:
		late := e.Stamp.Term != term && s.has(rule.LateRefused)
		res.Batches = make([]BatchResult, len(e.Batches))
		c, pr := new(call), s.newPromoter(e) // c is reused, since nothing keeps it
		for i := range e.Batches {
			res.Batches[i] = s.runBatch(&e.Batches[i], i, c, &pr, late)
		}
	case OpenProducer:
		res.Producer = s.openProducer(&e.Open, index)
	case RecordMember:
		s.recordMember(&e.Member)
	case Bootstrap:
		s.bootstrap(&e.Bootstrap)
	case LoseWaits:
		res.HashCheck = e.Lost == 0
		if o := s.producersByID[e.Lost]; o != nil {
			s.loseWaits(o)
		}
	}
	s.serveLocks()
	s.streams.evict()
	s.scans = holderScans{}
	SetPlaces(s.events, index)
	setWall(s.events, e.Stamp.Wall)
	res.Events, res.Woken, res.Faults, res.Steps = s.events, s.woken, s.faults, s.spent
	res.StoppedScripts = s.budget.stopped
	s.noteUsedBudget()
	if s.Observes {
		res.Observed = Observed{
			List: s.observer.list, Cluster: s.cluster.Cluster, Majority: s.majority(),
			Previous: previous, PreviousWall: previousWall, Wall: cmp.Or(e.Stamp.Wall, s.clock.wall), Now: s.clock.now,
		}
	}
	return res, nil
}

// bootstrap stores the id of the cluster and its number of seats. A second Bootstrap entry only raises the token floor.
func (s *State) bootstrap(b *BootstrapRecord) {
	s.tokens = max(s.tokens, min(b.Tokens, TokenFloorMax))
	if s.cluster.Cluster != "" {
		return
	}
	s.cluster = BootstrapRecord{Cluster: strings.Clone(b.Cluster), Seats: min(b.Seats, SeatsMax)}
	s.addSpaces(int(s.cluster.Seats))
}

// beginRecords begins what an upgraded cluster has not recorded so far, before the first entry of a version that does.
func (s *State) beginRecords(version byte) {
	begins := func(r rule.Rule) bool { return r.In(version) && !r.In(s.format) && s.cluster.Cluster != "" }
	if begins(rule.SettingsRemembered) {
		s.users = s.users.Editable()
		s.users.Settings.Upgraded = s.memberNames()
	}
	if begins(rule.LeasesRemembered) {
		s.recentLeases = &recentLeases{partialUntil: s.clock.now + leasePeriod}
	}
}

// expire ends the leases that have passed their end, in the order of (deadline, hash of the key, key). An entry ends at most
// ExpirePerEntry leases, and all those of one session.
func (s *State) expire() {
	for left := ExpirePerEntry; left > 0; {
		d, ok := s.deadlines.Min()
		x, opened := s.sessions.ends.Min()
		if opened && x.deadline <= s.clock.now && (!ok || x.deadline < d.deadline) {
			left -= 1 + s.endSession(x, true)
			continue
		}
		if !ok || d.deadline > s.clock.now {
			break
		}
		left -= s.endDue(s.databases[d.rec.db], d.rec)
	}
	s.forgetReleases()
	s.commit()
}
