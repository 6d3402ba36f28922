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
)

const (
	// silenceMax is how long a cluster may give no answer: with --wait that is an error then, and
	// without it the user is told.
	silenceMax = 10 * time.Second
	// reasonMax is how much longer than --wait it may take to find out why there is no lock.
	reasonMax = 2 * time.Second
)

// Errors that end the request for a lock.
var (
	errWaited   = errors.New("the time to wait is over")
	errNoAnswer = errors.New("the cluster did not answer")
)

// ends are the signals that end a wait for the lock.
var ends = map[syscall.Signal]bool{syscall.SIGHUP: true, syscall.SIGINT: true, syscall.SIGQUIT: true, syscall.SIGTERM: true}

// acquire takes the lock. It returns an error if a signal ends the wait.
func (h *hold) acquire(ctx context.Context, c *client.Client, name string, signals <-chan os.Signal) (*client.Grant, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	unbound := ctx
	most, late := h.wait, errWaited
	if !h.waits {
		most, late = silenceMax, errNoAnswer
	}
	if most < math.MaxInt64 {
		var stop context.CancelFunc
		ctx, stop = context.WithTimeoutCause(ctx, most, late)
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
				if s := sig.(syscall.Signal); ends[s] {
					cancel(exitError{code: signalled(s)})
				}
			}
		}
	}()
	g, err := h.lock(ctx, c, name)
	if errors.Is(err, errWaited) && !errors.Is(err, client.ErrUnreachable) {
		// The reason may be a cluster that doesn't answer, not another holder.
		if err = silence(unbound, c, name, reasonMax); err == nil {
			err = client.ErrHeld
		}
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

func (h *hold) lock(ctx context.Context, c *client.Client, name string) (*client.Grant, error) {
	options := []client.Option{client.WithTTL(h.ttl), client.WithMargin(h.margin()), client.WithNote(h.note)}
	if h.onAsk != 0 {
		options = append(options, client.WithAsk(h.ask))
	}
	type ask = func(context.Context) (*client.Grant, error)
	try, wait := ask(c.Mutex(name, options...).TryLock), ask(c.Mutex(name, options...).Lock)
	switch {
	case h.shared:
		m := c.RWMutex(name, options...)
		try, wait = m.TryRLock, m.RLock
	case h.permits > 0:
		s := c.Semaphore(name, h.permits, options...)
		try, wait = s.TryAcquire, s.Acquire
	}
	if h.waits {
		return wait(ctx)
	}
	return try(ctx)
}
