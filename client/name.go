package client

import (
	"cmp"
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/clientname"
)

// setName names a new connection. The driver's own option would fail the connection if the user may not run CLIENT SETNAME.
func (c *Client) setName(ctx context.Context, conn *redis.Conn) error {
	if c.nameRefused.Load() {
		return nil
	}
	err := conn.ClientSetName(ctx, cmp.Or(c.opt.Name, clientname.Default())).Err()
	if redis.IsPermissionError(err) {
		c.nameRefused.Store(true)
		return nil
	}
	if c.opt.Name == "" && fateOf(err) == answered {
		return nil
	}
	return err
}
