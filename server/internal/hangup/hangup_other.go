//go:build !linux

package hangup

// Received returns false: this system can't tell.
func Received(uintptr) bool { return false }
