package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// node is one network address of the cluster, and the connections to it.
type node struct {
	c    *Client
	addr string
	// host is the host as given in Options.Addresses. The node's certificate must have this name.
	host string
	// checking is true while a health check that check has started is in progress.
	checking atomic.Bool

	mu sync.Mutex
	// pool is the pool for the next command; it is nil if that command needs a new one.
	pool *pool
	// users counts the commands in progress on pool and on each of its predecessors.
	users map[*pool]int
	// idle holds drivers of one connection each for the next blocking waits.
	idle []*redis.Client
	// blocked counts the connections that blocking waits have taken.
	blocked int
	// events is the latest subscription, or nil if there has been none.
	events *subscription
	// waits is the latest connection for asynchronous waits, or nil if there has been none.
	waits *waitConn
	// retired is true if host no longer resolves to this address. The node then keeps no idle connections.
	retired bool
	closed  bool
	// heard is when the node last answered for the cluster; it is negative if it never has.
	heard time.Duration
	// waiting counts the waits and event listeners on this node: see whileUp.
	waiting int
	// well is when the node last passed a health check of probe, or when probe started. It is updated only while probe runs.
	well time.Duration
	// down is closed when the client gives up on the node. It is nil while probe doesn't watch the node for a wait or a listener.
	down chan struct{}

	// fullUntil is the time before which waits and subscriptions open no connection, because one was refused.
	fullUntil time.Duration
	// blockingUntil is the time until which waits block, because an asynchronous wait was refused.
	blockingUntil time.Duration
}

func (c *Client) newNode(addr, host string) *node {
	return &node{c: c, addr: addr, host: host, users: map[*pool]int{}, heard: -1}
}

// options returns the driver's options for a pool of size connections. Its own retries are disabled, because the client must know of
// every attempt.
func (n *node) options(size int) *redis.Options {
	network, addr := "tcp", n.addr
	if path, unix := strings.CutPrefix(addr, "unix:"); unix {
		network, addr = "unix", path
	}
	opt := &n.c.opt
	return &redis.Options{
		Network: network, Addr: addr, OnConnect: n.handshake, Username: opt.Username, Password: opt.Password,
		DB: opt.DB, Dialer: n.dial, Protocol: 3, MaxRetries: -1, DialerRetries: 1,
		DialTimeout: tryMax, ReadTimeout: -1, WriteTimeout: tryMax, PoolTimeout: tryMax,
		ContextTimeoutEnabled: true, PoolSize: size, ConnMaxIdleTime: idleMax, DisableIdentity: true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
		// Renewals are pipelines. With a pool of their own the first one would have to open a connection.
		PipelinePoolSize: -1,
	}
}

// dial opens a connection. Each of its errors, also one about a certificate, shows that nothing was sent.
func (n *node) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := n.c.dial(ctx, network, addr)
	if err == nil && n.c.opt.TLS != nil && n.c.opt.Dial == nil {
		config := n.c.opt.TLS.Clone()
		config.ServerName = cmp.Or(config.ServerName, n.host)
		secured := tls.Client(conn, config)
		if err = secured.HandshakeContext(ctx); err == nil {
			return secured, nil
		}
		conn.Close()
	}
	switch {
	case err == nil:
		return conn, nil
	case fateOf(err) == unknown:
		err = &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return nil, err
}

// send runs f on the node's pool, and replaces the pool if the node has failed. Its other connections may be as dead as this one, or
// lead through a load balancer to the same bad node, and each would cost an attempt. Also, a pool that has had as many failed dials as
// it has connections dials only once a second.
func (n *node) send(ctx context.Context, class class, f call) (any, error) {
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		return nil, ErrClosed
	}
	if n.pool == nil {
		n.pool = &pool{Client: redis.NewClient(n.options(poolSize)), now: n.c.now}
	}
	r := n.pool
	n.users[r]++
	n.mu.Unlock()

	v, err := f(ctx, r.sender(class))

	n.mu.Lock()
	defer n.mu.Unlock()
	if fateOf(err) == answered {
		n.noteAnswer()
	}
	starved := isFull(err) && class != blocking
	if starved { // the pool has no connection for renewals, so the waits must give up theirs
		n.fullUntil = n.c.now() + fullPause
		n.endWaits()
	}
	if r == n.pool && (n.retired || starved || nodeFailed(err)) {
		n.dropConnections()
	}
	if n.users[r]--; n.users[r] == 0 {
		if delete(n.users, r); r != n.pool {
			go r.Close() // the end of a TLS connection may block
		}
	}
	return v, err
}

// noteAnswer records that the node has answered for the cluster. The caller holds mu.
func (n *node) noteAnswer() {
	n.heard = n.c.now()
	n.c.failure.Store(nil)
}

// dropConnections closes the idle connections. The last command on the pool closes that. The caller holds mu.
func (n *node) dropConnections() {
	if n.pool != nil && n.users[n.pool] == 0 {
		n.idle = append(n.idle, n.pool.Client)
	}
	for _, r := range n.idle {
		go r.Close()
	}
	n.pool, n.idle = nil, nil
}

// wait sends a blocking command on a dedicated connection. When ctx is done, the caller
// must cancel the wait in the cluster, which makes the command return. If it doesn't
// return, the connection is closed, which ends the wait on the node.
func (n *node) wait(ctx context.Context, most time.Duration, f call) (any, error) {
	r := n.connection()
	if r == nil {
		return nil, errFull
	}
	if n.c.failure.Load() != nil { // the wait has moved here, and won't show for long that this node serves
		n.check()
	}
	ctx, stop := n.whileUp(ctx)
	defer stop()
	var once sync.Once
	over := make(chan struct{})
	release := func(err error) { once.Do(func() { close(over); n.release(r, err) }) }
	context.AfterFunc(ctx, func() {
		if !errors.Is(context.Cause(ctx), errNodeDown) { // a request that moves to another node must not wait on both
			select {
			case <-time.After(strayMax):
			case <-over:
			}
		}
		release(errNodeDown)
	})
	began := n.c.now()
	v, err := await(ctx, most+waitSlack, func(ctx context.Context) (any, error) {
		v, err := f(ctx, direct(r))
		release(err)
		return v, err
	})
	if u := (unheard{}); errors.As(err, &u) {
		if n.silence() > wellWithin {
			u.error = errNodeDown // this was no wait in line
		} else {
			u.queued = n.answeredAfter(began)
		}
		err = u
	}
	return v, err
}

// connection returns an idle or new connection for a wait. A new one for each lock would
// cost more than the lock, and leave a port in TIME_WAIT for a minute. It returns nil if none may be opened:
// a canceled wait still has its connection when the next one begins.
func (n *node) connection() *redis.Client {
	n.mu.Lock()
	defer n.mu.Unlock()
	if last := len(n.idle) - 1; last >= 0 {
		r := n.idle[last]
		n.idle = n.idle[:last]
		n.blocked++
		return r
	}
	if n.blocked == waitsMax || n.c.now() < n.fullUntil {
		return nil
	}
	n.blocked++
	return redis.NewClient(n.options(1))
}

// release keeps a connection for the next wait. If err, the result of its last wait, shows that the node has failed, it closes this
// connection and the idle ones, as send does.
func (n *node) release(r *redis.Client, err error) {
	n.mu.Lock()
	drop := []*redis.Client{r}
	n.blocked--
	switch {
	case isFull(err):
		n.fullUntil = n.c.now() + fullPause
	case nodeFailed(err):
		drop, n.idle, n.blockingUntil = append(n.idle, r), nil, 0
	case !n.retired && n.c.life.Err() == nil:
		drop, n.idle = nil, append(n.idle, r)
	}
	n.mu.Unlock()
	for _, r := range drop {
		r.Close()
	}
}

// retire makes the node keep no idle connections. Commands and waits in progress continue.
func (n *node) retire() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.retired = true
	n.dropConnections()
}

// close closes the pools and the idle connections. It requires that the client is closed.
func (n *node) close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.pool != nil && n.users[n.pool] == 0 {
		n.idle = append(n.idle, n.pool.Client)
	}
	for r := range n.users {
		n.idle = append(n.idle, r.Client)
	}
	var err error
	for _, r := range n.idle {
		err = errors.Join(err, r.Close())
	}
	n.pool, n.idle, n.closed = nil, nil, true
	return err
}
