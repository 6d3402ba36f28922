package hashcheck

// Verdict is the result of a check for one member.
type Verdict string

// Verdicts. Their texts are in replies and in JSON output.
const (
	Equal       Verdict = "equal"
	Differs     Verdict = "differs" // from a quorum, or from any member if no quorum agrees
	Halted      Verdict = "halted"  // because it has diverged
	NotCompared Verdict = "not compared"
)

// Member is a member's part in a check.
type Member struct {
	Node    string
	Voter   bool
	Verdict Verdict
	Answer  // empty if it gave none
}

// Round is one check, as one member saw it.
type Round struct {
	Index   uint64
	Members []Member // by node id
}

// judge sets the verdicts.
func (r *Round) judge() {
	counts := map[string]int{}
	for _, m := range r.Members {
		if m.Hash != "" {
			counts[m.Hash]++
		}
	}
	agreed := r.quorumHash(func(Member) bool { return true })
	for i := range r.Members {
		switch m := &r.Members[i]; {
		case m.Halted:
			m.Verdict = Halted
		case m.Hash != "" && m.Hash == agreed:
			m.Verdict = Equal
		case m.Hash != "" && len(counts) > 1:
			m.Verdict = Differs
		case counts[m.Hash] > 1:
			m.Verdict = Equal
		default:
			m.Verdict = NotCompared
		}
	}
}

// outvotes returns true if a quorum on the version of an answer agrees on another hash.
func (r *Round) outvotes(own Answer) bool {
	agreed := r.quorumHash(func(m Member) bool { return m.Version == own.Version })
	return agreed != "" && agreed != own.Hash
}

// quorumHash returns the hash that a quorum of all voters has, or "". Only eligible members count towards it.
func (r *Round) quorumHash(eligible func(Member) bool) string {
	voters, votes := 0, map[string]int{}
	for _, m := range r.Members {
		if m.Voter {
			voters++
		}
		if m.Voter && eligible(m) {
			votes[m.Hash]++
		}
	}
	for hash, n := range votes {
		if n > voters/2 {
			return hash
		}
	}
	return ""
}

// nodes returns the ids of the members with a verdict.
func (r *Round) nodes(v Verdict) (ids []string) {
	for _, m := range r.Members {
		if m.Verdict == v {
			ids = append(ids, m.Node)
		}
	}
	return ids
}
