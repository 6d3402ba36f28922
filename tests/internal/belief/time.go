package belief

import (
	"fmt"
	"sync"
	"time"
)

// Times checks the replies to TIME: each is within a second of true time, and none is before a reply that had arrived when it was
// requested. It is safe for concurrent use.
type Times struct {
	Now func() time.Time // true time

	mu      sync.Mutex
	latest  time.Time
	replies int
	worst   time.Duration
	err     error
}

// Check checks the reply of ask, unless that fails.
func (c *Times) Check(ask func() (time.Time, error)) {
	c.mu.Lock()
	before := c.latest
	c.mu.Unlock()
	sent := c.Now()
	got, err := ask()
	if err != nil {
		return
	}
	off := max(sent.Sub(got), got.Sub(c.Now()))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replies, c.worst = c.replies+1, max(c.worst, off)
	if got.After(c.latest) {
		c.latest = got
	}
	if c.err == nil && (got.Before(before) || off > time.Second) {
		c.err = fmt.Errorf("%s: TIME moved by %v, and is off by %v", Stamp(time.Now()), got.Sub(before), off)
	}
}

// Result returns the number of replies, their largest distance from true time, and the first violation.
func (c *Times) Result() (replies int, worst time.Duration, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.replies, c.worst, c.err
}
