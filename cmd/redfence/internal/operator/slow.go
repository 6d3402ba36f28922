package operator

import (
	"context"
	"os"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/sleep"
)

// diskTimeout bounds a command that a node ends by itself, up to a minute later on slow disks.
const diskTimeout = 2 * time.Minute

// DoSlow is Do for a command that waits for several fsyncs. It waits for longer than Timeout only while the node answers on a second
// connection.
func (t *Target) DoSlow(ctx context.Context, args ...any) (any, error) {
	client, err := t.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return t.SendSlow(ctx, client, Timeout, args...)
}

// SendSlow is DoSlow for a client of Connect. It fails if the node answers nothing for the time silence.
func (t *Target) SendSlow(ctx context.Context, client *redis.Client, silence time.Duration, args ...any) (any, error) {
	watched, stop := context.WithCancel(ctx)
	defer stop()
	probe := dial(*t)
	defer probe.Close()
	go func() {
		defer stop()
		for sleep.For(silence/10, watched.Done()) && !isSilent(watched, probe, silence) {
		}
	}()
	v, err := t.send(watched, client, diskTimeout, args...)
	if err != nil && watched.Err() != nil && ctx.Err() == nil {
		return nil, t.explain(context.DeadlineExceeded, silence)
	}
	return v, err
}

// isSilent reports whether a node leaves a command unanswered. An error reply or a refused connection is an answer.
func isSilent(ctx context.Context, probe *redis.Client, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return os.IsTimeout(probe.Do(ctx, "hello").Err()) || ctx.Err() != nil // unlike PING, HELLO needs no permission
}
