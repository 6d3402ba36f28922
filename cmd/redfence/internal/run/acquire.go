package run

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/supervisor"
	"github.com/redfence/redfence/internal/errtext"
)

const (
	// answerTimeout is how long a cluster may give no answer: with --wait that is an error then, and
	// without it a warning is printed.
	answerTimeout = 10 * time.Second
	// reasonMax is how long the cluster has after --wait to reply whether the lock is held.
	reasonMax = 2 * time.Second
)

// errNoAnswer is the cause with which a request ends if the cluster has not replied in time.
var errNoAnswer = errors.New("the cluster did not answer")

// acquire takes the lock. It returns an error if a signal ends the wait.
func (o *options) acquire(ctx context.Context, c *client.Client, name string, signals <-chan os.Signal) (*client.Grant, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	unbound := ctx
	if o.wait < math.MaxInt64-reasonMax {
		most := o.wait + reasonMax
		if o.wait == 0 {
			most = answerTimeout
		}
		var stop context.CancelFunc
		ctx, stop = context.WithTimeoutCause(ctx, most, errNoAnswer)
		defer stop()
	} else {
		go warnIfUnreachable(ctx, c, name)
	}
	over, drained := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(drained)
		for {
			select {
			case <-over:
				return
			case sig := <-signals:
				if s := sig.(syscall.Signal); supervisor.Aborts(s) {
					cancel(exit.Error{Status: signalled(s)})
				}
			}
		}
	}()
	g, err := o.lock(ctx, c, name)
	if errors.Is(err, errNoAnswer) && !errors.Is(err, client.ErrUnreachable) {
		// The client doesn't blame a node whose attempt the deadline has cut short.
		err = fmt.Errorf("%w: %w", client.ErrUnreachable, errNoAnswer)
	}
	close(over)
	<-drained // a signal that came with the grant counts, too
	var stopped exit.Error
	switch {
	case errors.As(context.Cause(unbound), &stopped):
		if err == nil {
			err = o.release(g, time.Time{})
		}
		if err != nil && !errors.As(err, new(exit.Error)) {
			return nil, errors.Join(stopped, err)
		}
		return nil, stopped
	case errors.Is(err, client.ErrHeld):
		return nil, o.held(name)
	case err != nil && operator.IsRedis(err):
		return nil, fmt.Errorf("%s: %w", o.Addr, operator.ErrRedis)
	case err != nil && operator.IsLoginRefused(err):
		return nil, fmt.Errorf("%w %s", err, o.LoginHint())
	}
	return g, o.ExplainCA(refusalOr(err))
}

// refusalOr returns the reply of a node that has refused the connection for its limit, else err. The client retries after that reply, and
// reports it only as a detail of its timeout.
func refusalOr(err error) error {
	if refusal, ok := errors.AsType[redis.Error](err); ok && strings.HasPrefix(refusal.Error(), errtext.MaxClients) {
		return refusal
	}
	return err
}

// held returns the error if another client has the lock. With status 0 it has no text, which cron
// would send by mail.
func (o *options) held(name string) error {
	if o.conflict == exit.OK {
		return exit.Error{}
	}
	return exit.Error{Status: o.conflict, Err: fmt.Errorf("%s is held by others", name)}
}

// warnIfUnreachable writes a line if no node can be reached during a wait without a limit.
func warnIfUnreachable(ctx context.Context, c *client.Client, name string) {
	if err := probe(ctx, c, name, answerTimeout); errors.Is(err, errNoAnswer) && ctx.Err() == nil {
		fmt.Fprintf(os.Stderr, "redfence: %v; retrying\n", refusalOr(err))
	}
}

// probe returns an error if the cluster gives no answer within a time.
func probe(ctx context.Context, c *client.Client, name string, most time.Duration) error {
	bound, cancel := context.WithTimeoutCause(ctx, most, errNoAnswer)
	defer cancel()
	_, err := c.Do(bound, "EXISTS", name)
	return err
}

// lock requests the lock. It returns client.ErrHeld only if the cluster refuses it at the end of --wait.
func (o *options) lock(ctx context.Context, c *client.Client, name string) (*client.Grant, error) {
	opts := []client.Option{
		client.WithTTL(o.ttl), client.WithMargin(o.margin()), client.WithNote(o.note), client.WithMaxWait(o.wait), client.WithAtMost(o.atMost),
	}
	if o.onAsk != 0 {
		opts = append(opts, client.WithAsk(o.forwardAsk))
	}
	switch {
	case o.shared:
		return c.RWMutex(name, opts...).RLock(ctx)
	case o.permits > 0:
		return c.Semaphore(name, o.permits, opts...).Acquire(ctx)
	}
	return c.Mutex(name, opts...).Lock(ctx)
}

// signalled returns the exit status after a signal has ended the wait for a lock.
func signalled(s syscall.Signal) int {
	if s == syscall.SIGINT {
		return exit.Interrupted
	}
	return supervisor.SignalStatus(s)
}
