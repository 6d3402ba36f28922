package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/internal/uptime"
)

// Options configures a [Client]. Only Addresses is required.
type Options struct {
	// Addresses lists the shared ports (6379 by default) of one or more nodes, as "host",
	// "host:port", "unix:/path" or "redis://[user:password@]host[:port][/db]". An entry may
	// list several hosts or URLs, separated by commas. The client uses the first address until
	// it fails, then the next. Seat ports (6381 to 6383 by default) must not be listed.
	//
	// A URL sets Username, Password and DB for all nodes, and must not contradict these fields
	// or another URL. Special characters in its user and password must be percent-encoded.
	// "rediss://" and "tls://host:port" turn TLS on, with the system's CAs if TLS is nil.
	//
	// A host name stands for all of its IP addresses, so one name can list the whole cluster. It is
	// resolved again after a failure, and every 10 seconds while the client sends requests. While
	// the resolver is slow or fails, the last addresses stay in use.
	Addresses []string
	// Name identifies the client in LOCK.INFO and CLIENT LIST. The default is "host:pid".
	// The client has no name if its user may not run CLIENT SETNAME.
	Name string
	// Username and Password authenticate each connection. If Password is empty, Username is
	// ignored, and the client acts as the user of its TLS certificate or as the default
	// user.
	Username, Password string
	// TLS configures TLS for all connections. If nil, TLS is used only if Addresses ask for it.
	// Without a ServerName, a node's certificate must be valid for the host in Addresses.
	TLS *tls.Config
	// DB is the number of the database that contains the locks.
	DB int
	// Dial, if not nil, opens each connection in place of the default dialer. It is
	// responsible for TLS, and Addresses may then have any form that it accepts; only
	// Redis URLs are still parsed. The client resolves no names then, so each address counts as
	// one node. ctx ends after 3 seconds at the latest.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Logger gets one warning if waits fall back to polling, and one if an address
	// leads to another cluster. If nil, it is [slog.Default].
	Logger *slog.Logger
}

// A Client is a handle to a Redfence cluster. It maintains a pool of connections to each
// node, and is safe for concurrent use by multiple goroutines. Create one with [New] or
// [Open] and share it.
type Client struct {
	opt   Options
	nodes *nodeList
	// now reads the clock that measures leases.
	now func() time.Duration

	choice     choice
	queues     queues
	roundTrips roundTrips

	// pollers counts the waiters that poll.
	pollers     atomic.Int64
	pollWarning sync.Once

	// turns holds a semaphore for each class that has a limit.
	turns [classes]chan struct{}
	// failure is the error of the last failed attempt; it is nil if a node has answered since.
	failure atomic.Pointer[error]

	// nameRefused is true once the ACL has refused CLIENT SETNAME. The server would log each further attempt.
	nameRefused atomic.Bool

	// lookup resolves a host name. Tests replace it.
	lookup func(ctx context.Context, host string) ([]string, error)
	// dial opens a network connection. Tests replace it.
	dial func(ctx context.Context, network, addr string) (net.Conn, error)

	// life is canceled by Close.
	life context.Context
	end  context.CancelCauseFunc

	mu sync.Mutex
	// busy counts the acquisitions and releases in progress, including those in the background.
	busy   int
	closed bool
	// idle is closed when busy reaches 0 after Close.
	idle chan struct{}
}

// New returns a Client for the cluster whose nodes have the given addresses. It is
// shorthand for [Open] with only [Options.Addresses] set.
func New(addresses ...string) (*Client, error) { return Open(Options{Addresses: addresses}) }

// Open returns a Client configured by o. It returns an error if o has no address, a
// malformed one, or a URL that contradicts another option. Open doesn't connect: connections
// are opened on first use.
func Open(o Options) (*Client, error) {
	if len(o.Addresses) == 0 {
		return nil, errors.New("client: Options.Addresses: no address of a node was given")
	}
	if err := o.parseAddresses(); err != nil {
		return nil, fmt.Errorf("client: Options.Addresses: %w", err)
	}
	c := &Client{
		opt: o, now: uptime.Elapsed, lookup: net.DefaultResolver.LookupHost, dial: o.Dial,
		idle: make(chan struct{}),
		turns: [classes]chan struct{}{
			limited: make(chan struct{}, requestsMax), noticed: make(chan struct{}, noticedMax), blocking: make(chan struct{}, blockingMax),
		},
	}
	if c.dial == nil {
		c.dial = new(net.Dialer).DialContext
	}
	c.life, c.end = context.WithCancelCause(context.Background())
	c.nodes = newNodeList(c)
	return c, nil
}

// Close closes the client. Pending calls return [ErrClosed], renewal stops, and the
// contexts of all Grants and Sessions are canceled. Close waits up to 3 seconds for
// releases in progress, and up to 1 second for the Unlock of a waiter that a release has just
// served. Then it closes the connections.
//
// Close doesn't release locks that are still held; they expire with their leases. Calls
// after the first return nil.
func (c *Client) Close() error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil
	}
	c.closed = true
	if c.busy == 0 {
		close(c.idle)
	}
	c.mu.Unlock()
	c.end(ErrClosed)
	bound := time.NewTimer(closeMax)
	defer bound.Stop()
	select {
	case <-c.idle:
	case <-bound.C:
	}
	return c.nodes.close()
}

// enter registers an operation that Close waits for. It returns false after Close.
func (c *Client) enter() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	c.busy++
	return true
}

// exit ends an operation that enter registered.
func (c *Client) exit() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.busy--
	if c.busy == 0 && c.closed {
		close(c.idle)
	}
}

// background runs a clean-up that the caller doesn't wait for. It may continue for
// closeMax after Close. It requires that the caller has called enter. The result is closed at its end.
func (c *Client) background(f func(ctx context.Context)) <-chan struct{} {
	c.mu.Lock()
	c.busy++
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), cleanUpMax)
	go func() {
		defer c.exit()
		defer cancel()
		stop := context.AfterFunc(c.life, func() {
			bound := time.AfterFunc(closeMax, cancel)
			context.AfterFunc(ctx, func() { bound.Stop() })
		})
		defer stop()
		f(ctx)
	}()
	return ctx.Done()
}

// untilClosed returns a copy of ctx that is also canceled when the client is closed.
func (c *Client) untilClosed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(c.life, func() { cancel(ErrClosed) })
	return ctx, func() { stop(); cancel(nil) }
}

// Do sends an arbitrary command and returns its reply as go-redis decodes it: a string,
// int64, float64, bool, []any or map[any]any, or nil for a null reply.
//
// The command must be safe to repeat. If its outcome is unknown, or a node can't execute
// it for the moment, Do retries on another node until ctx is done. Other errors from the
// server are returned unchanged.
//
// Commands share a pool of connections, which the client closes when they are idle or their node
// fails. An EPHEMERAL lock ends with its connection, so it needs one of its own. Up to 32 calls
// of Do are in flight at a time; further ones wait for their turn.
func (c *Client) Do(ctx context.Context, args ...any) (any, error) {
	if len(args) == 0 {
		return nil, errors.New("client: no command was given") // a node answers nothing to it
	}
	return c.do(ctx, blocking, args...)
}

// do is like Do for any class.
func (c *Client) do(ctx context.Context, class class, args ...any) (any, error) {
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	a := c.askAs(ctx, class, tryMax, command(args...))
	return a.value, a.err
}
