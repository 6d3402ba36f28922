package operator

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
)

// Conn asks the nodes of --addr over one connection, which it keeps. After an error it reconnects, to the first node that serves. It is
// not safe for concurrent use.
type Conn struct {
	Target
	Node   Target // the one that is asked
	client *redis.Client
}

// Do sends one command and returns its reply, nil if that is null, within Timeout.
func (c *Conn) Do(ctx context.Context, args ...any) (any, error) {
	replies, err := c.DoAll(ctx, [][]any{args})
	if err != nil {
		return nil, err
	}
	return replies[0], nil
}

// DoAll sends several commands, which must only read, at once and returns their replies, within Timeout. The first error reply ends
// it. If the node has stopped or lost its quorum since the last command, another one is asked.
func (c *Conn) DoAll(ctx context.Context, commands [][]any) ([]any, error) {
	kept := c.client != nil
	replies, err := c.exchange(ctx, commands)
	if lost := kept && c.client == nil; lost && ctx.Err() == nil {
		return c.exchange(ctx, commands)
	}
	return replies, err
}

// exchange is DoAll with one node.
func (c *Conn) exchange(ctx context.Context, commands [][]any) ([]any, error) {
	if c.client == nil {
		c.Node = c.Target
		client, err := c.Node.Connect(ctx)
		if err != nil {
			return nil, err
		}
		c.client = client
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	pipe := c.client.Pipeline()
	sent := make([]*redis.Cmd, len(commands))
	for i, args := range commands {
		sent[i] = pipe.Do(ctx, args...)
	}
	failed := interruptible(ctx, c.client, func() error { _, err := pipe.Exec(ctx); return err })
	if errors.Is(failed, errInterrupted) {
		return nil, c.fail(failed)
	}
	replies := make([]any, len(sent))
	for i, cmd := range sent {
		v, err := cmd.Result()
		if err != nil && !errors.Is(err, redis.Nil) {
			return nil, c.fail(err)
		}
		replies[i] = v
	}
	// Without a connection, as after a wrong password, the commands themselves have no error.
	if failed != nil && !errors.Is(failed, redis.Nil) {
		return nil, c.fail(failed)
	}
	return replies, nil
}

// fail closes the connection unless the error is the reply of a node that serves, and returns the error with the node's address and what to do.
func (c *Conn) fail(err error) error {
	if !isReply(err) || CantServe(err) {
		c.Close()
	}
	return c.Node.Explain(err)
}

// Close closes the connection. The next command opens another.
func (c *Conn) Close() {
	if c.client != nil {
		c.client.Close()
		c.client = nil
	}
}
