package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/redfence/redfence/client"
)

// The clients of redfence demo take some twenty locks a second: enough to see something, and little for a laptop.

// lease is short, so that a lock of a client that was killed is soon free.
const lease = 10 * time.Second

// job is what one client repeats.
type job struct {
	name, note  string
	lock        func(c *client.Client, options ...client.Option) func(context.Context) (*client.Grant, error)
	hold, pause time.Duration // on average
}

func mutex(name string) func(*client.Client, ...client.Option) func(context.Context) (*client.Grant, error) {
	return func(c *client.Client, options ...client.Option) func(context.Context) (*client.Grant, error) {
		return c.Mutex(name, options...).Lock
	}
}

func allJobs() (jobs []job) {
	for _, name := range []string{"alice", "bob", "carol", "dave"} {
		jobs = append(jobs, job{name, "carries a box through the door", mutex("door"), 3 * time.Second, time.Second})
	}
	jobs = append(jobs, job{"scheduler", "leads the schedulers", mutex("leader:scheduler"), time.Hour, 0})
	for i := range 3 {
		jobs = append(jobs, job{fmt.Sprintf("printer-%d", i+1), "prints a label", func(c *client.Client, o ...client.Option) func(context.Context) (*client.Grant, error) {
			return c.Semaphore("printers", 2, o...).Acquire
		}, 2 * time.Second, time.Second})
		jobs = append(jobs, job{fmt.Sprintf("reader-%d", i+1), "reads the prices", func(c *client.Client, o ...client.Option) func(context.Context) (*client.Grant, error) {
			return c.RWMutex("prices", o...).RLock
		}, time.Second, time.Second})
		jobs = append(jobs, job{fmt.Sprintf("shop-%d", i+1), "packs an order", func(c *client.Client, o ...client.Option) func(context.Context) (*client.Grant, error) {
			return c.Mutex(fmt.Sprintf("order:%d", 1000+rand.IntN(100)), o...).Lock
		}, 100 * time.Millisecond, 50 * time.Millisecond})
	}
	return append(jobs, job{"accountant", "changes the prices", func(c *client.Client, o ...client.Option) func(context.Context) (*client.Grant, error) {
		return c.RWMutex("prices", o...).Lock
	}, time.Second, 5 * time.Second})
}

// startJobs starts clients that take locks until ctx ends.
func startJobs(ctx context.Context, addrs []string) error {
	for _, j := range allJobs() {
		c, err := client.Open(client.Options{Addresses: addrs, Name: j.name})
		if err != nil {
			return err
		}
		go func() {
			defer c.Close()
			j.run(ctx, c)
		}()
	}
	return nil
}

// run takes the lock, holds it and releases it, until ctx ends. It continues after an error: users of the demo kill nodes.
func (j *job) run(ctx context.Context, c *client.Client) {
	for ctx.Err() == nil {
		grant, err := j.lock(c, client.WithTTL(lease), client.WithNote(j.note))(ctx)
		if err == nil {
			sleep(grant.Context(), about(j.hold))
			_ = grant.Unlock(ctx)
		}
		sleep(ctx, about(j.pause))
	}
}

// about returns a random time around d.
func about(d time.Duration) time.Duration { return d/2 + rand.N(d+time.Millisecond) }

// sleep waits for d, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
