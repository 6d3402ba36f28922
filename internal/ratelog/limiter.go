package ratelog

import (
	"sync"
	"time"
)

const (
	// RepeatMax is how often a line that keeps coming is logged in the end.
	RepeatMax = time.Minute
	// textsMax is how many texts a Limiter remembers.
	textsMax = 1000
)

// Limiter limits how often a text is logged. It is safe for concurrent use.
type Limiter struct {
	mu   sync.Mutex
	last map[string]record
}

// record is when a text was logged last, and the pause until it may be logged again.
type record struct {
	at    time.Time
	pause time.Duration
}

// NewLimiter returns a limiter that has seen no text.
func NewLimiter() *Limiter { return &Limiter{last: map[string]record{}} }

// Allow returns true if the text may be logged, which it then records: once in every interval.
func (l *Limiter) Allow(text string, interval time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.last[text].at) < interval {
		return false
	}
	l.note(text, interval)
	return true
}

// AllowBackoff is Allow with an interval that doubles while the text keeps coming, from a second up to RepeatMax.
func (l *Limiter) AllowBackoff(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.last[text]
	switch since := time.Since(r.at); {
	case since < r.pause:
		return false
	case since < 2*RepeatMax:
		l.note(text, min(2*r.pause, RepeatMax))
	default:
		l.note(text, time.Second)
	}
	return true
}

func (l *Limiter) note(text string, pause time.Duration) {
	if len(l.last) > textsMax {
		clear(l.last) // texts with addresses must not accumulate for ever
	}
	l.last[text] = record{time.Now(), pause}
}
