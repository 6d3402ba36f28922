package client

import (
	"cmp"
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/clientname"
)

// handshake names a new connection and checks its cluster, in one round trip. The driver keeps the reply to its own HELLO to itself, and
// its option for the name would fail the connection if the user may not run CLIENT SETNAME.
func (n *node) handshake(ctx context.Context, conn *redis.Conn) error {
	c, pipeline := n.c, conn.Pipeline()
	hello := pipeline.Do(ctx, "HELLO")
	named := redis.NewBoolCmd(ctx)
	if !c.nameRefused.Load() {
		named = pipeline.ClientSetName(ctx, cmp.Or(c.opt.Name, clientname.Default()))
	}
	_, _ = pipeline.Exec(ctx) // each command has its error
	switch err := named.Err(); {
	case fateOf(hello.Err()) != answered:
		return hello.Err()
	case redis.IsPermissionError(err):
		c.nameRefused.Store(true)
	case fateOf(err) != answered, err != nil && c.opt.Name != "":
		return err
	}
	a, reported := n.answerOf(hello)
	if !reported {
		return nil
	}
	return c.checkCluster(ctx, a)
}
