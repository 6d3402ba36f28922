package waits

import "time"

// countdown is a timer that can be suspended. It is not safe for concurrent use.
type countdown struct {
	timer     *time.Timer   // nil if it is stopped
	left      time.Duration // as of since
	since     time.Time
	suspended bool
}

// start calls f after d, unless the countdown has been started already.
func (c *countdown) start(d time.Duration, f func()) {
	if c.timer == nil {
		c.timer = time.AfterFunc(d, f)
		c.restart(d)
	}
}

// restart sets the time that is left, unless the countdown is stopped.
func (c *countdown) restart(left time.Duration) {
	if c.timer == nil {
		return
	}
	c.left, c.since = left, time.Now()
	if c.suspended {
		c.timer.Stop()
	} else {
		c.timer.Reset(left)
	}
}

func (c *countdown) stop() {
	if c.timer != nil {
		c.timer.Stop()
		c.timer = nil
	}
}

// suspend halts or resumes the countdown, also one that is started later.
func (c *countdown) suspend(yes bool) {
	if c.timer != nil && !c.suspended {
		c.left -= time.Since(c.since)
	}
	c.suspended = yes
	c.restart(c.left)
}
