package main

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
)

// link asks the nodes of --addr over one connection, which it keeps. After an error it connects anew, to the first node that serves. It is
// not safe for concurrent use.
type link struct {
	operator
	at     operator // with the address of the node that is asked
	client *redis.Client
}

// ask sends one command and returns its reply, nil if that is null, within operatorTimeout.
func (l *link) ask(ctx context.Context, args ...any) (any, error) {
	replies, err := l.askAll(ctx, [][]any{args})
	if err != nil {
		return nil, err
	}
	return replies[0], nil
}

// askAll sends several commands, which must only read, at once and returns their replies, within operatorTimeout. The first error reply ends
// it. If the node has ended or lost its quorum since the last command, another one is asked.
func (l *link) askAll(ctx context.Context, commands [][]any) ([]any, error) {
	kept := l.client != nil
	replies, err := l.exchange(ctx, commands)
	if lost := kept && l.client == nil; lost && ctx.Err() == nil {
		return l.exchange(ctx, commands)
	}
	return replies, err
}

// exchange is askAll with one node.
func (l *link) exchange(ctx context.Context, commands [][]any) ([]any, error) {
	if l.client == nil {
		l.at = l.operator
		client, err := l.at.connect(ctx)
		if err != nil {
			return nil, err
		}
		l.client = client
	}
	ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
	defer cancel()
	pipe := l.client.Pipeline()
	for _, args := range commands {
		pipe.Do(ctx, args...)
	}
	done, failed := pipe.Exec(ctx)
	replies := make([]any, len(done))
	for i, cmd := range done {
		v, err := cmd.(*redis.Cmd).Result()
		if err != nil && !errors.Is(err, redis.Nil) {
			return nil, l.failed(err)
		}
		replies[i] = v
	}
	// Without a connection, as after a wrong password, the commands themselves have no error.
	if failed != nil && !errors.Is(failed, redis.Nil) {
		return nil, l.failed(failed)
	}
	return replies, nil
}

// failed closes the connection unless the error is the reply of a node that serves, and returns the error with the node's address and what to do.
func (l *link) failed(err error) error {
	if !isReply(err) || cantServe(err) {
		l.close()
	}
	return l.at.failed(err)
}

// isReply reports whether an error is the reply of a node that works.
func isReply(err error) bool {
	var said redis.Error
	return errors.As(err, &said)
}

// close closes the connection. The next command opens another.
func (l *link) close() {
	if l.client != nil {
		l.client.Close()
		l.client = nil
	}
}
