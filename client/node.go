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

// connections makes a pool of connections to one node. It never tries again by
// itself: who asks again is decided here.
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

// answer is what asking came to. A null is a nil value without an error.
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

// result is what the driver says of a command.
type result struct {
	value any
	err   error
}

// ask sends a command to one node after the other until one answers or ctx ends.
// A try takes at most as long as given, and longer once all nodes were too slow for
// it: far ones need several round trips for a connection.
func (c *Client) ask(ctx context.Context, try time.Duration, f call) answer {
	return c.askInTurn(ctx, nil, try, f)
}

// askInTurn is ask that puts something into turns while a node is asked, if there is a channel.
// Who waits for room there has asked nothing yet: neither its try nor its lease has begun.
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

// askThrough is ask with a way of its own to ask one node.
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

// unheard is the error of a command that nobody waits for any more.
type unheard struct {
	error
	late   <-chan result
	inLine bool // the command was a wait, for long enough to learn that the node serves
}

func (u unheard) Unwrap() error { return u.error }

// await runs f for at most so long, but returns when ctx ends. f's context ends then,
// too, and has a deadline of its own: the driver breaks off what it has sent at the
// deadline alone, and who was in a hurry would cost a connection and never know.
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

// node is the one to ask now.
func (c *Client) node() *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[c.current]
}

// leave moves on from a node that failed, unless somebody has already.
func (c *Client) leave(n *node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[c.current] == n {
		c.current = (c.current + 1) % len(c.nodes)
	}
}

// errSilent is what a try came to that a node had all its time for.
var errSilent = errors.New("client: the node did not answer")

// errNodeDown is what a wait ends with on a node that is given up.
var errNodeDown = errors.New("client: the node is out of touch with the cluster")

// wait sends a command that blocks, on a connection of its own. When ctx ends the
// cluster is to be told to end the wait, which answers it; without an answer the
// connection is closed, and so the node learns that nobody waits any more.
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

// connection is one to wait on: a new one for each lock would cost more than the lock, and leave
// a port behind that the system keeps for a minute.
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

// release keeps a connection for the next who waits.
func (n *node) release(r *redis.Client) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.idle) < poolSize && n.c.life.Err() == nil {
		n.idle = append(n.idle, r)
		return
	}
	r.Close()
}

// close closes the connections that nobody uses. The client's life is over.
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

// silence is for how long the node has not answered for the cluster.
func (n *node) silence() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.c.now() - n.well
}

// watch tells when the node can't serve any more: while anybody waits on it, it is
// asked for something that needs the cluster.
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

// probe asks until nobody waits or the node has failed for probeGrace.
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

// ask asks the node for something that needs the cluster.
func (n *node) ask(ctx context.Context, most time.Duration) error {
	_, err := await(ctx, most, func(ctx context.Context) (any, error) { return n.redis.Exists(ctx, "").Result() })
	return err
}

// unwatched says whether the probe can end.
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
