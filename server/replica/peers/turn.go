package peers

// turn keeps the writes of a file from overlapping. Unlike a wait for a mutex, a wait for it lets the virtual time of a test pass.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

func (t turn) take() (release func()) {
	t <- struct{}{}
	return func() { <-t }
}
