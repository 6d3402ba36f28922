package server

import "time"

// clockReading is a reading of the server's clock, with Go's clock at that moment. Go's
// clock is read without a system call.
type clockReading struct {
	elapsed time.Duration
	at      time.Time
}

// cachedClock returns the server's clock as it was read last, at most ReadingKept ago by Go's
// clock. Go's clock stands still while the computer sleeps, so the reading may be older. That
// is safe: a command that seems to have been read earlier than it was only makes its grant
// look as if it had waited longer.
func (s *Server) cachedClock(now time.Time) time.Duration {
	if r := s.lastReading.Load(); r != nil && now.Sub(r.at) < ReadingKept {
		return r.elapsed
	}
	r := &clockReading{s.elapsed(), now}
	s.lastReading.Store(r)
	return r.elapsed
}

// leaseMayHaveEnded reports whether a lease of grant microseconds may have ended since the
// command was read; the client must not get the lock then. An NTP client can slow this clock
// down by up to a twelfth for a while, which counts as passed.
func (s *Server) leaseMayHaveEnded(grant int64, readAt time.Duration) bool {
	if grant <= 0 {
		return false // without the system call that reads the clock
	}
	passed := (s.elapsed() - readAt).Microseconds()
	return passed+passed/11 >= grant
}
