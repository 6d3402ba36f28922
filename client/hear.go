package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// lockEvent is an event of LOCK.WATCH. The zero value means that events may have been
// missed.
type lockEvent struct {
	// what is the kind of the event, such as "grant" or "release".
	what string
	who  string
}

// hear calls told for each event of a name until ctx is done. It calls told with the zero
// event whenever a subscription begins or fails, because events may have been missed.
// told may be called concurrently, and must not block.
func (c *Client) hear(ctx context.Context, name string, told func(lockEvent)) {
	for pause := pauseFirst; ctx.Err() == nil; pause = min(2*pause, pauseLast) {
		a := c.attempt(ctx, waitMax, func(ctx context.Context, n *node) (any, error) {
			return nil, n.hear(ctx, name, told, func() { pause = pauseFirst; told(lockEvent{}) })
		})
		if ctx.Err() == nil {
			if !isFull(a.err) {
				c.nodes.leave(a.from)
			}
			told(lockEvent{})
			pause = min(pause, 2*step(ctx, waitMax))
			rest(ctx, pause/2+rand.N(pause))
		}
	}
}

// hear listens to one node until it fails or ctx ends, and returns the reason. It calls begun when the node has confirmed the subscription.
func (n *node) hear(ctx context.Context, name string, told func(lockEvent), begun func()) error {
	ctx, stop := n.whileUp(ctx)
	defer stop()
	// A flush of the database, which names no lock, is told to this pattern, too.
	l := &listener{fmt.Sprintf("__lock@%d__:%s", n.c.opt.DB, literally(name)), told, make(chan error, 1)}
	s, err := n.subscribe(l)
	if err != nil {
		return err
	}
	defer s.remove(l)
	for timeout := time.After(tryMax); ; timeout = nil {
		select {
		case err := <-l.reply:
			if err != nil {
				return err
			}
			begun()
		case <-timeout:
			s.end(errSilent)
		case <-s.life.Done():
			return context.Cause(s.life)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// eventOf parses a message of four words.
func eventOf(m *redis.Message) lockEvent {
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
