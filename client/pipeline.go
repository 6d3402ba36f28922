package client

import (
	"context"
	"slices"

	"github.com/redis/go-redis/v9"
)

// sender sends commands to a node in one round trip. It returns one reply or error for each.
type sender func(ctx context.Context, commands ...[]any) []*redis.Cmd

// direct returns the sender that takes a connection of r for each call.
func direct(r *redis.Client) sender {
	return func(ctx context.Context, commands ...[]any) []*redis.Cmd {
		if len(commands) == 1 {
			return []*redis.Cmd{r.Do(ctx, commands[0]...)}
		}
		return pipeline(ctx, r, commands)
	}
}

// pipeline sends commands in one round trip. It returns one reply or error for each.
func pipeline(ctx context.Context, r *redis.Client, commands [][]any) []*redis.Cmd {
	p := r.Pipeline()
	replies := make([]*redis.Cmd, len(commands))
	for i, args := range commands {
		replies[i] = p.Do(ctx, args...)
	}
	if _, err := p.Exec(ctx); err != nil && firstError(replies) == nil { // the node has refused the connection's handshake
		for _, reply := range replies {
			reply.SetErr(err)
		}
	}
	return replies
}

// firstError returns the first error among replies, or nil.
func firstError(replies []*redis.Cmd) error {
	for _, reply := range replies {
		if err := reply.Err(); err != nil {
			return err
		}
	}
	return nil
}

// unanswered returns the first error among replies that calls for a retry, or nil.
func unanswered(replies []*redis.Cmd) error {
	i := slices.IndexFunc(replies, func(reply *redis.Cmd) bool { return fateOf(reply.Err()) != answered })
	if i < 0 {
		return nil
	}
	return replies[i].Err()
}

func isZero(reply *redis.Cmd) bool { return reply.Err() == nil && reply.Val() == int64(0) }
