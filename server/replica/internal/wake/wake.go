// Package wake wakes goroutines that wait for work. It may be used from any goroutine.
package wake

// Signal wakes a goroutine that receives from it. Several notifications before it receives are one.
type Signal chan struct{}

// New returns a signal.
func New() Signal { return make(Signal, 1) }

// Notify wakes the receiver, now or when it receives next. It never blocks.
func (s Signal) Notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}
