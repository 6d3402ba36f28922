//go:build !linux

package main

import "time"

// alarm uses Go's timers on systems without timerfd.
type alarm struct{}

func newAlarm() alarm                 { return alarm{} }
func (alarm) waitUntil(due time.Time) { <-time.After(time.Until(due)) }
func (alarm) close()                  {}
