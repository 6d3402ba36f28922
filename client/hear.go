package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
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
		a := c.attempt(ctx, waitMax, func(ctx context.Context, n *node) (any, error) {
			return nil, n.hear(ctx, name, func(e lockEvent) { pause = pauseFirst; told(e) })
		})
		if ctx.Err() == nil {
			c.nodes.leave(a.from)
			told(lockEvent{})
			pause = min(pause, 2*step(ctx, waitMax))
			rest(ctx, pause/2+rand.N(pause))
		}
	}
}

// hear listens to one node until it fails or ctx ends, and returns the reason.
func (n *node) hear(ctx context.Context, name string, told func(lockEvent)) error {
	ctx, stop := n.whileUp(ctx)
	defer stop()
	// The connection is closed beneath the driver, which can't close a subscription while it waits for the reply to a handshake.
	o := n.options(1)
	o.Dialer = func(_ context.Context, network, addr string) (net.Conn, error) {
		if ctx.Err() != nil { // the driver dials again after each error
			return nil, ctx.Err()
		}
		bound, cancel := context.WithTimeout(ctx, tryMax)
		defer cancel()
		conn, err := n.dial(bound, network, addr)
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() })
		}
		return conn, err
	}
	r := redis.NewClient(o)
	defer r.Close()
	sub := r.Subscribe(ctx)
	defer sub.Close()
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
	return err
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
