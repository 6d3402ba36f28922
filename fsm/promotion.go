package fsm

// promoter runs the promoted commands of one entry. Its zero value is that of an entry without any.
type promoter struct {
	batches []Batch
	left    []Promotion         // in the order of Before
	runs    []bool              // by batch: the entry executes it
	answers map[Position]Answer // of the commands that have run, promoted or not
}

// newPromoter must be called before the first batch of e runs.
func (s *State) newPromoter(e *Entry) promoter {
	if len(e.Promotions) == 0 {
		return promoter{}
	}
	pr := promoter{batches: e.Batches, left: e.Promotions, runs: make([]bool, len(e.Batches)), answers: map[Position]Answer{}}
	taken := map[*producer]uint64{} // sequence numbers, by the batches before
	for i := range e.Batches {
		b := &e.Batches[i]
		if p := s.producersByID[b.Producer]; p != nil && b.Sequence == p.lastNumber+taken[p]+1 {
			taken[p]++
			pr.runs[i] = !b.Cancel
		}
	}
	return pr
}

// runAt runs the commands that are promoted before a position, and then the command there, unless it has run. It returns the answer
// of that command.
func (pr *promoter) runAt(s *State, c *call, at Position) Answer {
	for len(pr.left) > 0 && pr.left[0].Before.Compare(at) <= 0 {
		if p := pr.left[0]; p.Before == at && pr.runs[p.From.Batch] {
			pr.runOnce(s, c, p.From)
		}
		pr.left = pr.left[1:]
	}
	pr.runOnce(s, c, at)
	return pr.answers[at]
}

// runOnce runs a command unless it has run, or the command that its client sent before it has not.
func (pr *promoter) runOnce(s *State, c *call, at Position) {
	if _, done := pr.answers[at]; done {
		return
	}
	b := &pr.batches[at.Batch]
	var previous *Answer
	if followsOwn(b, int(at.Command)) {
		a, done := pr.answers[Position{Batch: at.Batch, Command: at.Command - 1}]
		if !done {
			return
		}
		previous = &a
	}
	pr.answers[at] = s.runBehind(c, b, int(at.Command), previous)
}
