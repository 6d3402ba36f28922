package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"syscall"
	"time"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/cmd/redfence/internal/supervisor"
)

const (
	// silenceMax is how long a cluster may give no answer: with --wait that is an error then, and
	// without it the user is told.
	silenceMax = 10 * time.Second
	// reasonMax is how long the cluster has after --wait to reply whether the lock is held.
	reasonMax = 2 * time.Second
)

// errNoAnswer is the cause with which a request ends if the cluster has not replied in time.
var errNoAnswer = errors.New("the cluster did not answer")

// acquire takes the lock. It returns an error if a signal ends the wait.
func (h *hold) acquire(ctx context.Context, c *client.Client, name string, signals <-chan os.Signal) (*client.Grant, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	unbound := ctx
	if h.wait < math.MaxInt64-reasonMax {
		most := h.wait + reasonMax
		if h.wait == 0 {
			most = silenceMax
		}
		var stop context.CancelFunc
		ctx, stop = context.WithTimeoutCause(ctx, most, errNoAnswer)
		defer stop()
	} else {
		go tellSilence(ctx, c, name)
	}
	over, heard := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(heard)
		for {
			select {
			case <-over:
				return
			case sig := <-signals:
				if s := sig.(syscall.Signal); supervisor.Aborts(s) {
					cancel(exitError{code: signalled(s)})
				}
			}
		}
	}()
	g, err := h.lock(ctx, c, name)
	if errors.Is(err, errNoAnswer) && !errors.Is(err, client.ErrUnreachable) {
		// The client doesn't blame a node whose attempt the deadline has cut short.
		err = fmt.Errorf("%w: %w", client.ErrUnreachable, errNoAnswer)
	}
	close(over)
	<-heard // a signal that came with the grant counts, too
	var stopped exitError
	switch {
	case errors.As(context.Cause(unbound), &stopped):
		if err == nil {
			err = h.release(g, time.Time{})
		}
		if err != nil && !errors.As(err, new(exitError)) {
			return nil, errors.Join(stopped, err)
		}
		return nil, stopped
	case errors.Is(err, client.ErrHeld):
		return nil, h.held(name)
	case err != nil && isLoginRefused(err):
		return nil, fmt.Errorf("%w %s", err, loginHint)
	}
	return g, err
}

// held returns the error if another client has the lock. With status 0 it has no text, which cron
// would send by mail.
func (h *hold) held(name string) error {
	if h.conflict == exitOK {
		return exitError{}
	}
	return exitError{code: h.conflict, err: fmt.Errorf("%s is held by others", name)}
}

// tellSilence writes a line if no node can be reached during a wait without a limit.
func tellSilence(ctx context.Context, c *client.Client, name string) {
	if err := silence(ctx, c, name, silenceMax); errors.Is(err, errNoAnswer) && ctx.Err() == nil {
		fmt.Fprintf(os.Stderr, "redfence: %v; still asking\n", err)
	}
}

// silence returns an error if the cluster gives no answer within a time.
func silence(ctx context.Context, c *client.Client, name string, most time.Duration) error {
	bound, cancel := context.WithTimeoutCause(ctx, most, errNoAnswer)
	defer cancel()
	_, err := c.Do(bound, "EXISTS", name)
	return err
}

// lock requests the lock. It returns client.ErrHeld only if the cluster refuses it at the end of --wait.
func (h *hold) lock(ctx context.Context, c *client.Client, name string) (*client.Grant, error) {
	options := []client.Option{client.WithTTL(h.ttl), client.WithMargin(h.margin()), client.WithNote(h.note), client.WithMaxWait(h.wait)}
	if h.onAsk != 0 {
		options = append(options, client.WithAsk(h.ask))
	}
	switch {
	case h.shared:
		return c.RWMutex(name, options...).RLock(ctx)
	case h.permits > 0:
		return c.Semaphore(name, h.permits, options...).Acquire(ctx)
	}
	return c.Mutex(name, options...).Lock(ctx)
}
