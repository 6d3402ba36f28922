package democlients

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/internal/sleep"
)

// The locks of the clients that misbehave. No other client uses the prefix.
const (
	IncidentPrefix = "incident:"
	overrunLock    = IncidentPrefix + "overrun"
	expiredLock    = IncidentPrefix + "expiry"
	brokenLock     = IncidentPrefix + "break"
	deletedLock    = IncidentPrefix + "delete"
	PolledLock     = IncidentPrefix + "polling"
	DeadlockA      = IncidentPrefix + "deadlock-a"
	deadlockB      = IncidentPrefix + "deadlock-b"
)

// step is one command of an incident, and the pause before it.
type step struct {
	pause        time.Duration
	client, user string
	command      []any
}

// incidents has the steps of the incidents that happen once.
var incidents = [][]step{
	{
		{0, "slow-export", billing, []any{"LOCK.ACQUIRE", overrunLock, "export-1", 1000}},
		{0, "next-export", billing, []any{"LOCK.ACQUIRE", overrunLock, "export-2", 10_000, "WAIT", 2500}},
		{time.Second, "slow-export", billing, []any{"LOCK.RELEASE", overrunLock, "export-1"}},
		{0, "next-export", billing, []any{"LOCK.RELEASE", overrunLock, "export-2"}},
	},
	{{0, "crashed-import", shop, []any{"SET", expiredLock, "import-1", "NX", "PX", 1000}}},
	{
		{0, "hung-backup", warehouse, []any{"LOCK.ACQUIRE", brokenLock, "backup-1", 10_000}},
		{time.Second, "operator", warehouse, []any{"LOCK.BREAK", brokenLock}},
	},
	{
		{0, "payroll", billing, []any{"SET", deletedLock, "payroll-1", "NX", "PX", 10_000}},
		{time.Second, "cache-cleaner", shop, []any{"DEL", deletedLock}},
	},
}

// StartIncidents starts the clients that misbehave. The polling and the deadlock last until ctx ends.
func (n Nodes) StartIncidents(ctx context.Context) error {
	for _, steps := range incidents {
		go func() {
			for n.play(ctx, steps) != nil && sleep.For(time.Second, ctx.Done()) { // the user may have killed the node
			}
		}()
	}
	for i, addr := range n.Addrs {
		go n.poll(ctx, addr, fmt.Sprint("poller-", i+1))
	}
	return n.startJobs(ctx, []job{
		{"transfer-1", billing, "needs both accounts", holdAndWaitFor(deadlockB), mutex(DeadlockA), time.Second, time.Second},
		{"transfer-2", billing, "needs both accounts", holdAndWaitFor(DeadlockA), mutex(deadlockB), time.Second, time.Second},
	})
}

// play sends the commands of an incident, and stops at the first error.
func (n Nodes) play(ctx context.Context, steps []step) error {
	for _, s := range steps {
		sleep.For(s.pause, ctx.Done())
		c := n.redis(n.Addrs[0], s.client, s.user)
		if err := errors.Join(c.Do(ctx, s.command...).Err(), c.Close()); err != nil {
			return err
		}
	}
	return nil
}

// poll competes for a lock by retrying, as most Redis lock libraries do, until ctx ends.
func (n Nodes) poll(ctx context.Context, addr, name string) {
	c := n.redis(addr, name, shop)
	defer func() { _ = c.Close() }()
	release := redis.NewScript(`if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) end return 0`)
	for sleep.For(about(time.Second/2), ctx.Done()) {
		if c.SetNX(ctx, PolledLock, name, lease).Val() {
			sleep.For(about(lease/2), ctx.Done())
			release.Run(ctx, c, []string{PolledLock}, name) // after an error the lease expires
		}
	}
}

// holdAndWaitFor returns a turn that acquires a second lock while it holds the job's own.
func holdAndWaitFor(name string) func(*job, context.Context, *client.Client) {
	return func(j *job, ctx context.Context, c *client.Client) {
		first, err := j.lock(ctx, c, client.WithTTL(lease), client.WithNote(j.note))
		if err != nil {
			return
		}
		sleep.For(j.hold, ctx.Done())
		if second, err := c.Mutex(name, client.WithTTL(lease)).Lock(ctx); err == nil {
			_ = second.Unlock(ctx) // otherwise the lease expires
		}
		_ = first.Unlock(ctx)
	}
}
