package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// call is a command that may be sent again.
type call func(ctx context.Context, send sender) (any, error)

func command(args ...any) call {
	return func(ctx context.Context, send sender) (any, error) { return send(ctx, args)[0].Result() }
}

// answer is the result of a command after all attempts. A null reply is a nil value
// without an error.
type answer struct {
	value any
	err   error
	// from is the node of the last attempt.
	from *node
	// sent is when the last attempt began.
	sent time.Duration
	// strays are the nodes of earlier attempts that may have been executed, or may yet be.
	strays []*node
	// late delivers the result of the last attempt. It is nil unless ctx was done before the node replied.
	late <-chan result
}

// result is the driver's result of one attempt.
type result struct {
	value any
	err   error
}

// errSilent is the error of an attempt that used up its timeout.
var errSilent = errors.New("client: the node did not answer")

// ask sends a command to the nodes in turn until one replies or ctx is done. try is the
// timeout of an attempt. It doubles after each round, because a distant node needs
// several round trips for a new connection.
func (c *Client) ask(ctx context.Context, try time.Duration, f call) answer {
	return c.askAs(ctx, ordinary, try, f)
}

// askAs is like ask for any class. If the class has a limit, each attempt first waits for its turn. That time counts toward neither the
// timeout nor the lease.
func (c *Client) askAs(ctx context.Context, class class, try time.Duration, f call) answer {
	return c.askNodes(ctx, class, try, func(n *node) awaited {
		return func(ctx context.Context) (any, error) { return n.send(ctx, class, f) }
	})
}

// awaited is the part of an attempt that its caller may stop waiting for.
type awaited func(ctx context.Context) (any, error)

// askNodes is like askAs for any connection. It calls begin for each attempt.
func (c *Client) askNodes(ctx context.Context, class class, try time.Duration, begin func(*node) awaited) answer {
	tries, next, turns := 0, try, c.turns[class]
	return c.retry(ctx, try, func() answer {
		free := func() {}
		if turns != nil {
			select {
			case turns <- struct{}{}:
				free = sync.OnceFunc(func() { <-turns })
			case <-ctx.Done():
				return answer{err: context.Canceled} // the driver's error for a command that it hasn't sent
			}
		}
		most := next
		tries++
		if tries%c.nodes.count() == 0 {
			next = min(2*next, tryMax)
		}
		a := c.attempt(ctx, most, func(ctx context.Context, n *node) (any, error) {
			send := begin(n)
			return await(ctx, most, func(ctx context.Context) (any, error) {
				defer free()
				v, err := send(ctx)
				if fateOf(err) == unknown {
					c.nodes.leave(n) // also when the caller no longer waits for the reply
				}
				return v, err
			})
		})
		if a.from == nil || ctx.Err() == nil { // a request at a hung node must not block those for the next node
			free()
		}
		return a
	})
}

// attempt calls send with the current node. The context of send ends early if that node is silent while another one serves. most is
// the timeout that send applies.
func (c *Client) attempt(ctx context.Context, most time.Duration, send func(ctx context.Context, n *node) (any, error)) answer {
	n, err := c.nodes.pick(ctx)
	if err != nil {
		return answer{err: err}
	}
	ctx, stop := n.untilFailover(ctx, most)
	defer stop()
	a := answer{from: n, sent: c.now()}
	a.value, a.err = send(ctx, n)
	if redis.IsAuthError(a.err) {
		a.err = c.checkRefusedLogin(ctx, n, a.err)
	}
	return a
}

// retry calls attempt until a node replies or ctx is done. It pauses after each round of the nodes, for less if try, the timeout of
// an attempt, or the rest of ctx is short: a lease or a wait must not run out in a pause.
func (c *Client) retry(ctx context.Context, try time.Duration, attempt func() answer) answer {
	var strays []*node
	var lastErr error      // error of the last attempt that ctx did not cut short
	var wrong clusterError // the last one; the failures of other nodes must not hide it
	pause := pauseFirst
	for tries := 1; ; tries++ {
		a := attempt()
		a.strays = strays
		switch fateOf(a.err) {
		case answered:
			if errors.Is(a.err, redis.Nil) {
				a.value, a.err = nil, nil
			}
			return a
		case unknown:
			if u := (unheard{}); ctx.Err() != nil && errors.As(a.err, &u) {
				a.late = u.late
			} else {
				a.strays = append(a.strays, a.from)
			}
		}
		strays = a.strays
		if ctx.Err() == nil {
			lastErr = a.err
			errors.As(a.err, &wrong)
			c.failure.Store(new(a.err))
			c.nodes.leave(a.from)
		} else if lastErr == nil {
			lastErr = c.outage(a)
		}
		if tries%c.nodes.count() == 0 {
			pause = min(pause, 2*step(ctx, try))
			rest(ctx, pause/2+rand.N(pause))
			pause = min(2*pause, pauseLast)
		}
		if ctx.Err() != nil {
			a.err = wrong.addTo(gaveUp(ctx, a.err, lastErr))
			return a
		}
	}
}

// unheard is the error of a command whose reply the caller no longer waits for.
type unheard struct {
	error
	late <-chan result
}

func (u unheard) Unwrap() error { return u.error }

// await runs f with a timeout of most, and returns early when ctx is done. The context of
// f is then canceled, but keeps its own deadline: the driver aborts a sent command only
// at the deadline, so a caller's short one would close the connection and leave the
// outcome unknown.
func await(ctx context.Context, most time.Duration, f awaited) (any, error) {
	bound, cancel := context.WithTimeout(context.WithoutCancel(ctx), most)
	stop := context.AfterFunc(ctx, cancel)
	done := make(chan result, 1)
	go func() {
		v, err := f(bound)
		done <- result{v, err}
		stop()
		cancel()
	}()
	<-bound.Done()
	select {
	case r := <-done:
		return r.value, r.err
	default:
	}
	if ctx.Err() != nil {
		return nil, unheard{error: context.Cause(ctx), late: done}
	}
	return nil, unheard{error: bound.Err(), late: done}
}

func rest(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
