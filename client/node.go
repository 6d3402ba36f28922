package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// node is one address of the cluster.
type node struct {
	c     *Client
	addr  string
	redis *redis.Client

	mu      sync.Mutex
	waiting int             // waits on this node
	well    time.Duration   // when it last answered for the cluster, while anybody waits
	down    chan struct{}   // closed when the node is given up; nil while nobody waits
	idle    []*redis.Client // of one connection each, for the next who waits
}

// connections returns a pool of connections to one node. Its own retries are disabled,
// because the client must know of every attempt.
func (c *Client) connections(addr string, size int) *redis.Client {
	network := "tcp"
	if path, unix := strings.CutPrefix(addr, "unix:"); unix {
		network, addr = "unix", path
	}
	o := &redis.Options{
		Network: network, Addr: addr, ClientName: c.opt.Name, Username: c.opt.Username, Password: c.opt.Password,
		DB: c.opt.DB, TLSConfig: c.opt.TLS, Protocol: 3, MaxRetries: -1, DialerRetries: 1,
		DialTimeout: dialMax, ReadTimeout: -1, WriteTimeout: tryMax, PoolTimeout: tryMax,
		ContextTimeoutEnabled: true, PoolSize: size, ConnMaxIdleTime: idleMax, DisableIdentity: true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
		// Renewals are pipelines. With a pool of their own the first one would have to open a connection.
		PipelinePoolSize: -1,
	}
	dial := c.opt.Dial
	if dial == nil {
		dial = redis.NewDialer(o)
	}
	o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil && fateOf(err) == unknown { // as one about a certificate, before which nothing is sent
			err = &net.OpError{Op: "dial", Net: network, Err: err}
		}
		return conn, err
	}
	return redis.NewClient(o)
}

// call is a command that may be sent again.
type call func(ctx context.Context, r *redis.Client) (any, error)

func command(args ...any) call {
	return func(ctx context.Context, r *redis.Client) (any, error) { return r.Do(ctx, args...).Result() }
}

// answer is the result of a command after all attempts. A null reply is a nil value
// without an error.
type answer struct {
	value any
	err   error
	from  *node         // the last that was asked
	sent  time.Duration // when that try began
	// strays are the nodes of tries before it that may have been executed, or may yet be.
	strays []*node
	// late has what the last try comes to, if ctx ended before its node had answered.
	late <-chan result
}

// result is the driver's result of one attempt.
type result struct {
	value any
	err   error
}

// ask sends a command to the nodes in turn until one replies or ctx is done. try is the
// timeout of an attempt. It doubles after each round, because a distant node needs
// several round trips for a new connection.
func (c *Client) ask(ctx context.Context, try time.Duration, f call) answer {
	return c.askInTurn(ctx, nil, try, f)
}

// askInTurn is like ask, but each attempt first takes a slot of the semaphore turns, if
// that isn't nil. The wait for a slot counts toward neither the timeout nor the lease.
func (c *Client) askInTurn(ctx context.Context, turns chan struct{}, try time.Duration, f call) answer {
	tries, sent := 0, time.Duration(0)
	a := c.askThrough(ctx, func(n *node) (any, error) {
		if turns != nil {
			select {
			case turns <- struct{}{}:
			case <-ctx.Done():
				return nil, context.Canceled // as the driver says of what it hasn't sent
			}
		}
		sent = c.now()
		most := try
		if tries++; tries%len(c.nodes) == 0 {
			try = min(2*try, tryMax)
		}
		return await(ctx, most, func(ctx context.Context) (any, error) {
			if turns != nil {
				defer func() { <-turns }()
			}
			v, err := f(ctx, n.redis)
			if fateOf(err) == unknown {
				c.leave(n) // also when nobody waits for the answer any more
			}
			return v, err
		})
	})
	a.sent = sent
	return a
}

// askThrough is like ask, but calls through for each attempt.
func (c *Client) askThrough(ctx context.Context, through func(n *node) (any, error)) answer {
	a := answer{}
	var before error // of the last try that had its time
	pause := pauseFirst
	for tries := 1; ; tries++ {
		n := c.node()
		a.from, a.sent = n, c.now()
		a.value, a.err = through(n)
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
				a.strays = append(a.strays, n)
			}
		}
		if ctx.Err() == nil {
			before = a.err
			c.leave(n)
		}
		if tries%len(c.nodes) == 0 {
			rest(ctx, pause/2+rand.N(pause))
			pause = min(2*pause, pauseLast)
		}
		if ctx.Err() != nil {
			a.err = gaveUp(ctx, a.err, before)
			return a
		}
	}
}

// unheard is the error of a command whose reply the caller no longer waits for.
type unheard struct {
	error
	late   <-chan result
	inLine bool // the command was a wait, for long enough to learn that the node serves
}

func (u unheard) Unwrap() error { return u.error }

// await runs f with a timeout of most, and returns early when ctx is done. The context of
// f is then canceled, but keeps its own deadline: the driver aborts a sent command only
// at the deadline, so a caller's short one would close the connection and leave the
// outcome unknown.
func await(ctx context.Context, most time.Duration, f func(ctx context.Context) (any, error)) (any, error) {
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

// node returns the node for the next attempt.
func (c *Client) node() *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[c.current]
}

// leave switches to the next node after n has failed, unless another call already has.
func (c *Client) leave(n *node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[c.current] == n {
		c.current = (c.current + 1) % len(c.nodes)
	}
}

// errSilent is the error of an attempt that used up its timeout.
var errSilent = errors.New("client: the node did not answer")

// errNodeDown ends the waits on a node that has failed its health checks.
var errNodeDown = errors.New("client: the node is out of touch with the cluster")

// wait sends a blocking command on a dedicated connection. When ctx is done, the caller
// must cancel the wait in the cluster, which makes the command return. If it doesn't
// return, the connection is closed, which ends the wait on the node.
func (n *node) wait(ctx context.Context, most time.Duration, f call) (any, error) {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	down, stop := n.watch()
	r := n.connection()
	over := make(chan struct{})
	go func() {
		defer stop()
		select {
		case <-down:
			giveUp(errNodeDown)
			r.Close()
			return
		case <-ctx.Done():
		case <-over:
			n.release(r)
			return
		}
		bound := time.NewTimer(strayMax)
		defer bound.Stop()
		select {
		case <-bound.C:
			r.Close()
		case <-over:
			n.release(r)
		}
	}()
	began := n.c.now()
	v, err := await(ctx, most+waitSlack, func(ctx context.Context) (any, error) {
		defer close(over)
		return f(ctx, r)
	})
	if u := (unheard{}); errors.As(err, &u) {
		if n.silence() > wellWithin {
			u.error = errNodeDown // this was no wait in line
		} else {
			u.inLine = n.c.now()-began > probeEvery
		}
		err = u
	}
	return v, err
}

// connection returns an idle or new connection for a wait. A new one for each lock would
// cost more than the lock, and leave a port in TIME_WAIT for a minute.
func (n *node) connection() *redis.Client {
	n.mu.Lock()
	defer n.mu.Unlock()
	if last := len(n.idle) - 1; last >= 0 {
		r := n.idle[last]
		n.idle = n.idle[:last]
		return r
	}
	return n.c.connections(n.addr, 1)
}

// release keeps a connection for the next wait.
func (n *node) release(r *redis.Client) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.idle) < poolSize && n.c.life.Err() == nil {
		n.idle = append(n.idle, r)
		return
	}
	r.Close()
}

// close closes the pool and the idle connections. It requires that the client is closed.
func (n *node) close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	err := n.redis.Close()
	for _, r := range n.idle {
		err = errors.Join(err, r.Close())
	}
	n.idle = nil
	return err
}

// silence returns the time since the node's last successful health check.
func (n *node) silence() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.c.now() - n.well
}

// watch returns a channel that is closed when the node can no longer serve. The node's
// health is checked until every watcher has called stop.
func (n *node) watch() (down <-chan struct{}, stop func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waiting++; n.down == nil {
		n.down, n.well = make(chan struct{}), n.c.now()
		go n.probe(n.down)
	}
	d := n.down
	return d, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.waiting--
	}
}

// probe checks the node's health until it has no watchers or has failed for probeGrace.
func (n *node) probe(down chan struct{}) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-n.c.life.Done():
		}
		if n.unwatched(down) {
			return
		}
		if fateOf(n.ask(n.c.life, probeGrace)) == answered {
			n.mu.Lock()
			n.well = n.c.now()
			n.mu.Unlock()
		} else if n.silence() >= probeGrace {
			n.mu.Lock()
			n.down = nil
			n.mu.Unlock()
			close(down)
			return
		}
	}
}

// ask sends the node a command that needs a quorum. It names no key, so the user's key patterns don't matter.
func (n *node) ask(ctx context.Context, most time.Duration) error {
	_, err := await(ctx, most, func(ctx context.Context) (any, error) { return n.redis.Do(ctx, "TIME").Result() })
	return err
}

// unwatched reports whether the probe can end.
func (n *node) unwatched(down chan struct{}) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waiting > 0 && n.c.life.Err() == nil {
		return false
	}
	if n.down == down {
		n.down = nil
	}
	return true
}
