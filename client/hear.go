package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/redis/go-redis/v9"
)

// lockEvent is an event of LOCK.WATCH. The zero value means that events may have been
// missed.
type lockEvent struct {
	what string // "grant", "release", ...
	who  string
}

// hear calls told for each event of a name until ctx is done. It calls told with the zero
// event whenever a subscription begins or fails, because events may have been missed.
func (c *Client) hear(ctx context.Context, name string, told func(lockEvent)) {
	for pause := pauseFirst; ctx.Err() == nil; pause = min(2*pause, pauseLast) {
		n := c.node()
		n.hear(ctx, name, func(e lockEvent) { pause = pauseFirst; told(e) })
		if ctx.Err() == nil {
			told(lockEvent{})
			c.leave(n)
			rest(ctx, pause/2+rand.N(pause))
		}
	}
}

// hear listens to one node until it fails or ctx ends.
func (n *node) hear(ctx context.Context, name string, told func(lockEvent)) {
	down, stop := n.watch()
	defer stop()
	sub := n.redis.Subscribe(ctx)
	over := make(chan struct{})
	defer close(over)
	go func() {
		select {
		case <-down:
		case <-ctx.Done():
		case <-over:
		}
		sub.Close()
	}()
	first, cancel := context.WithTimeout(ctx, tryMax)
	// A flush of the database, which names no lock, is told to this pattern, too.
	err := sub.PSubscribe(first, fmt.Sprintf("__lock@%d__:%s", n.c.opt.DB, literally(name)))
	cancel()
	for err == nil {
		var got any
		if got, err = sub.Receive(ctx); err == nil {
			told(eventOf(got))
		}
	}
}

// eventOf parses what a subscription received: a message of four words, or the
// confirmation of the subscription.
func eventOf(received any) lockEvent {
	m, ok := received.(*redis.Message)
	if !ok {
		return lockEvent{}
	}
	words := strings.SplitN(m.Payload, " ", 4)
	if len(words) < 4 {
		return lockEvent{}
	}
	return lockEvent{what: words[1], who: words[3]}
}

// literally returns the pattern that matches only name.
func literally(name string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(name)
}

// until calls look, at once and then after each event of a name, until look returns true or an error. When ctx ends it returns why.
func (c *Client) until(ctx context.Context, name string, look func(ctx context.Context) (bool, error)) error {
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	changed := make(chan struct{}, 1)
	for first := true; ; first = false {
		done, err := look(ctx)
		if done || err != nil {
			return err
		}
		if first {
			go c.hear(ctx, name, func(lockEvent) {
				select {
				case changed <- struct{}{}:
				default: // the next look sees this change, too
				}
			})
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return gaveUp(ctx, nil, nil)
		}
	}
}
