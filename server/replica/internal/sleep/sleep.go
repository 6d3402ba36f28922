// Package sleep provides a sleep that can be interrupted. It may be used from any goroutine.
package sleep

import "time"

// For waits for d and returns true, or returns false as soon as stop is closed.
func For(d time.Duration, stop <-chan struct{}) bool {
	select {
	case <-time.After(d):
		return true
	case <-stop:
		return false
	}
}
