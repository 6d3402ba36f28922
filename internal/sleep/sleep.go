// Package sleep provides waits that can be interrupted. It may be used from any goroutine.
package sleep

import (
	"iter"
	"time"
)

// For waits for d and returns true, or returns false as soon as stop is closed.
func For(d time.Duration, stop <-chan struct{}) bool { return Until(time.After(d), stop) }

// Until waits until it receives from c and returns true, or returns false as soon as stop is closed.
func Until[T any](c <-chan T, stop <-chan struct{}) bool {
	select {
	case <-c:
		return true
	case <-stop:
		return false
	}
}

// Every yields the time of each tick until stop is closed. Like a time.Ticker, it drops ticks while the loop's body is slow.
func Every(interval time.Duration, stop <-chan struct{}) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for {
			select {
			case at := <-ticker.C:
				if !yield(at) {
					return
				}
			case <-stop:
				return
			}
		}
	}
}
