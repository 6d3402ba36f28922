package memory

// Methods that Share had as replica.Share in release 0.1.0.

// Add adds size bytes and returns true, or returns false if there is no room.
//
// Deprecated: Use [Share.Reserve].
func (s *Share) Add(size int64) bool { return s.Reserve(size) }

// Force adds size bytes whether or not there is room.
//
// Deprecated: Use [Share.Charge].
func (s *Share) Force(size int64) { s.Charge(size) }

// Counted returns true if the share holds a part of the budget.
//
// Deprecated: Use [Share.Counts].
func (s *Share) Counted() bool { return s.Counts() }
