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
		err = secured.HandshakeContext(ctx)
		if err == nil {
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
	n.users[r]--
	if n.users[r] == 0 {
		delete(n.users, r)
		if r != n.pool {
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

// dropConnections closes the pool, or leaves that to the last command on it. The caller holds mu.
func (n *node) dropConnections() {
	if n.pool != nil && n.users[n.pool] == 0 {
		go n.pool.Close()
	}
	n.pool = nil
}

// retire makes the node keep no idle connections. Commands and waits in progress continue.
func (n *node) retire() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.retired = true
	n.dropConnections()
}

// close closes the pools. It requires that the client is closed.
func (n *node) close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	var err error
	if n.pool != nil && n.users[n.pool] == 0 {
		err = n.pool.Close()
	}
	for r := range n.users {
		err = errors.Join(err, r.Close())
	}
	n.pool, n.closed = nil, true
	return err
}
