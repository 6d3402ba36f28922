package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/errtext"
)

var (
	// ErrHeld is returned by the Try methods, and at the end of a wait that [WithMaxWait] limits,
	// when another owner holds the lock.
	ErrHeld = errors.New("client: the lock is held")
	// ErrClosed is returned by operations on a closed [Client] or [Session].
	ErrClosed = errors.New("client: closed")
	// ErrReleased is the cause of a Grant's context after [Grant.Unlock] or [Session.Close].
	// After Unlock, the Grant's Extend, Confirm and Unlock return it.
	ErrReleased = errors.New("client: the lock was released")
	// ErrLost is the cause of a Grant's context when the cluster reports that the Grant no
	// longer holds the lock: it expired, or was broken, deleted or flushed. [Grant.Unlock]
	// returns it in that case.
	ErrLost = errors.New("client: the lock was lost")
	// ErrExpired is the cause of a Grant's context when the lease could not be renewed in
	// time. An acquire returns it if the lease has ended before the reply arrived. It wraps [ErrLost].
	ErrExpired = fmt.Errorf("%w: the lease was not renewed in time", ErrLost)
	// ErrTooLong is the cause of a Grant's context when the limit set by [WithAtMost] has
	// passed.
	ErrTooLong = errors.New("client: the lock was held for as long as it may be")
	// ErrUnreachable is returned, wrapped together with the context's error, when a context
	// is done while no node is available. The state of the lock is then unknown.
	ErrUnreachable = errors.New("client: no node could serve")
)

// The outcomes of a command, as far as its error shows.
const (
	answered = errtext.Final
	refused  = errtext.NotExecuted
	unknown  = errtext.Unknown
)

// errFull is the error of a connection that the client doesn't try to open.
var errFull = errors.New("client: no connection is available")

// isFull reports whether a limit on connections or open files has refused a new connection. The open ones still work.
func isFull(err error) bool {
	if said, ok := errors.AsType[redis.Error](err); ok {
		return strings.HasPrefix(said.Error(), errtext.MaxClients)
	}
	return errors.Is(err, errFull) || errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// unsendable is how the driver's error begins about an argument that it can't send to any node.
const unsendable = "redis: can't marshal "

// fateOf distinguishes errors that call for a retry from final replies. A null reply is
// final.
func fateOf(err error) errtext.Outcome {
	var said redis.Error
	var op *net.OpError
	switch {
	case err == nil, errors.Is(err, redis.Nil), strings.HasPrefix(err.Error(), unsendable):
		return answered
	case errors.As(err, new(unheard)):
		return unknown
	case canceledUnsent(err), errors.As(err, new(clusterError)):
		return refused
	case errors.As(err, &said):
		return errtext.Classify(said.Error())
	case errors.As(err, &op) && op.Op == "dial":
		return refused
	}
	return unknown
}

// canceledUnsent reports whether the driver dropped a command before sending it, because its context was canceled. From v9.24 on, go-redis
// also wraps context.Canceled around the timeout of a command that it has sent.
func canceledUnsent(err error) bool {
	return errors.Is(err, context.Canceled) && !errors.Is(err, os.ErrDeadlineExceeded)
}

// nodeFailed reports whether err casts doubt on a node or on the connection to it. TRYAGAIN is about one command, and context.Canceled
// about its caller.
func nodeFailed(err error) bool {
	return fateOf(err) != answered && !isFull(err) && !canceledUnsent(err) && !strings.HasPrefix(err.Error(), errtext.TryAgain)
}

// ended wraps both the cause and the error of a context, so that errors.Is finds
// context.Canceled even if the context was canceled with a cause.
type ended struct{ cause, err error }

func (e ended) Error() string   { return e.cause.Error() }
func (e ended) Unwrap() []error { return []error{e.cause, e.err} }

// gaveUp returns the error for a caller whose ctx is done: the cause, and the error of
// the last attempt. If that attempt was cut short, the error of the one before is
// reported.
func gaveUp(ctx context.Context, last, before error) error {
	why := ended{context.Cause(ctx), ctx.Err()}
	if cutShort(last, why) {
		last = before
		if errors.Is(before, context.DeadlineExceeded) || errors.Is(before, os.ErrDeadlineExceeded) {
			last = errSilent
		}
	}
	switch {
	case errors.Is(why, ErrClosed):
		return ErrClosed
	case last == nil:
		return fmt.Errorf("client: %w", why)
	}
	return fmt.Errorf("%w: %w (last: %w)", ErrUnreachable, why, last)
}

// cutShort reports whether an attempt failed because its caller stopped waiting.
func cutShort(err error, why ended) bool {
	timedOut := errors.Is(err, os.ErrDeadlineExceeded) && fateOf(err) == unknown
	return timedOut || errors.Is(err, why.cause) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}
