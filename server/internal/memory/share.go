package memory

import "context"

const (
	// Free is how many bytes of a Share don't count towards the budget.
	Free = 16 << 10
	// shareFull is how many bytes of replies a caller should make before it writes them.
	shareFull = 1 << 20
)

// Share is what one caller holds of a Budget. Its first Free bytes are not taken from the budget, so that a caller that
// asks for little is served however much others hold. One goroutine at a time may use it.
type Share struct {
	budget  *Budget
	user    string
	size    int64 // bytes of the replies that the caller holds
	covered int64 // up to this size nothing more has to be taken from the budget
	taken   int64 // from the budget
}

// Share returns a new, empty share.
func (b *Budget) Share() *Share { return &Share{budget: b, covered: Free} }

// SetUser says for which user the share counts, at first "".
func (s *Share) SetUser(name string) {
	if s.taken > 0 && name != s.user {
		s.budget.charge(name, s.taken)
		s.budget.release(s.user, s.taken)
	}
	s.user = name
}

// Reserve adds size bytes and returns true, or returns false if there is no room. The caller then drops the reply, and
// may call Release and Wait.
func (s *Share) Reserve(size int64) bool {
	if more := s.size + size - s.covered; more > 0 {
		if !s.budget.reserve(s.user, more) {
			return false
		}
		s.covered, s.taken = s.covered+more, s.taken+more
	}
	s.size += size
	return true
}

// Charge adds size bytes whether or not there is room.
func (s *Share) Charge(size int64) {
	if more := s.size + size - s.covered; more > 0 {
		s.budget.charge(s.user, more)
		s.covered, s.taken = s.covered+more, s.taken+more
	}
	s.size += size
}

// Wait waits until there is room for size bytes and keeps it for the next Reserve. The share must be empty, so that no
// two callers wait for each other. It returns ErrFull after waitMax, or the error of ctx.
func (s *Share) Wait(ctx context.Context, size int64) error {
	taken, err := s.budget.wait(ctx, s.user, size-s.covered)
	if err == nil {
		s.covered, s.taken = size, taken
	}
	return err
}

// Trim returns the room that Wait took and Reserve did not need.
func (s *Share) Trim() {
	need := max(0, s.size-Free)
	if s.taken > need {
		s.budget.release(s.user, s.taken-need)
		s.covered, s.taken = Free+need, need
	}
}

// Counts returns true if the share holds a part of the budget.
func (s *Share) Counts() bool { return s.taken > 0 }

// Full returns true if the caller should write its replies before it makes more.
func (s *Share) Full() bool { return s.size >= shareFull }

// Release empties the share.
func (s *Share) Release() {
	if s.taken > 0 {
		s.budget.release(s.user, s.taken)
	}
	s.size, s.covered, s.taken = 0, Free, 0
}
