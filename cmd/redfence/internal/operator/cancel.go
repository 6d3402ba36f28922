package operator

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
)

var errInterrupted = errors.New("interrupted: the command may still be executed")

// interruptible calls send, and closes the client if ctx is canceled meanwhile: go-redis observes only the deadline while it waits for a
// reply. It returns the error of send, or errInterrupted in its place after a cancellation.
func interruptible(ctx context.Context, client *redis.Client, send func() error) error {
	canceled := func() bool { return errors.Is(ctx.Err(), context.Canceled) }
	stop := context.AfterFunc(ctx, func() {
		if canceled() {
			_ = client.Close()
		}
	})
	defer stop()
	err := send()
	if err != nil && !isReply(err) && canceled() {
		return errInterrupted
	}
	return err
}
