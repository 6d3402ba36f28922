package democlients

import (
	"context"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"

	"github.com/redfence/redfence/internal/sleep"
)

// runRedlock takes a lock with redsync, an unchanged Redlock library, until ctx ends.
func (n Nodes) runRedlock(ctx context.Context) {
	var pools []redsyncredis.Pool
	for _, addr := range n.Masters {
		c := n.redis(addr, "invoicer", billing)
		defer func() { _ = c.Close() }()
		pools = append(pools, goredis.NewPool(c))
	}
	m := redsync.New(pools...).NewMutex("invoices", redsync.WithExpiry(lease))
	for ctx.Err() == nil {
		if m.LockContext(ctx) == nil {
			sleep.For(about(lease/2), ctx.Done())
			_, _ = m.UnlockContext(ctx) // otherwise the lease expires
		}
		sleep.For(about(time.Second/2), ctx.Done())
	}
}
