package democlients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/internal/sleep"
)

// The clients of redfence demo take some twenty locks a second: enough to see something, and little for a laptop.

const (
	// lease is short, so that a lock of a client that was killed is soon free.
	lease = 10 * time.Second
	// abandonedLease is the lease of the client that never releases its lock. Waiters are blocked for that long.
	abandonedLease = 4 * time.Second
	// password is that of the demo's users. It protects nothing: the default user needs none.
	password = "demo"
)

// The ACL users of the demo's clients.
const (
	warehouse = "warehouse"
	shop      = "shop"
	billing   = "billing"
)

// lockFunc acquires a lock.
type lockFunc func(context.Context, *client.Client, ...client.Option) (*client.Grant, error)

// job is what one client repeats.
type job struct {
	name, user, note string
	turn             func(j *job, ctx context.Context, c *client.Client)
	lock             lockFunc
	hold, pause      time.Duration // on average
}

func mutex(name string) lockFunc {
	return func(ctx context.Context, c *client.Client, o ...client.Option) (*client.Grant, error) {
		return c.Mutex(name, o...).Lock(ctx)
	}
}

func takePrinter(ctx context.Context, c *client.Client, o ...client.Option) (*client.Grant, error) {
	return c.Semaphore("printers", 2, o...).Acquire(ctx)
}

func readPrices(ctx context.Context, c *client.Client, o ...client.Option) (*client.Grant, error) {
	return c.RWMutex("prices", o...).RLock(ctx)
}

func writePrices(ctx context.Context, c *client.Client, o ...client.Option) (*client.Grant, error) {
	return c.RWMutex("prices", o...).Lock(ctx)
}

func takeOrder(ctx context.Context, c *client.Client, o ...client.Option) (*client.Grant, error) {
	return c.Mutex(fmt.Sprintf("order:%d", 1000+rand.IntN(100)), o...).Lock(ctx)
}

func allJobs() []job {
	plain, inSession := (*job).holdAndRelease, (*job).holdInSession
	jobs := []job{
		{"dave", warehouse, "hangs until the lease expires", (*job).abandon, mutex("door"), 0, 8 * time.Second},
		{"scheduler", billing, "leads the schedulers", inSession, mutex("leader:scheduler"), time.Hour, time.Second},
		{"accountant", billing, "changes the prices", plain, writePrices, time.Second, 5 * time.Second},
	}
	for i, name := range []string{"alice", "bob", "carol"} {
		numbered := func(prefix string) string { return fmt.Sprint(prefix, i+1) }
		jobs = append(jobs,
			job{name, warehouse, "carries a box through the door", plain, mutex("door"), 3 * time.Second, time.Second},
			job{numbered("printer-"), warehouse, "prints a label", plain, takePrinter, 2 * time.Second, time.Second},
			job{numbered("reader-"), shop, "reads the prices", plain, readPrices, time.Second, time.Second},
			job{numbered("shop-"), shop, "packs an order", plain, takeOrder, 100 * time.Millisecond, 50 * time.Millisecond},
			job{numbered("indexer-"), shop, "indexes a shard", inSession, mutex(numbered("shard:")), time.Minute, time.Second},
		)
	}
	return jobs
}

// Nodes says how the clients reach the nodes.
type Nodes struct {
	Addrs   []string // of the shared ports
	Masters []string // one address of each seat
	// Open is client.Open and Dial is nil, except in tests.
	Open func(client.Options) (*client.Client, error)
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

func (n Nodes) redis(addr, name, user string) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: addr, ClientName: name, Username: user, Password: password, Dialer: n.Dial})
}

// StartWellBehaved creates the users, and starts the clients that never use a lock after its lease. They run until ctx ends.
func (n Nodes) StartWellBehaved(ctx context.Context) error {
	if err := n.createUsers(ctx); err != nil {
		return err
	}
	go n.runRedlock(ctx)
	return n.startJobs(ctx, allJobs())
}

// createUsers creates the ACL users of the clients.
func (n Nodes) createUsers(ctx context.Context) error {
	c := redis.NewClient(&redis.Options{Addr: n.Addrs[0], Dialer: n.Dial})
	defer func() { _ = c.Close() }()
	for _, user := range []string{warehouse, shop, billing} {
		if err := c.ACLSetUser(ctx, user, "on", ">"+password, "~*", "&*", "+@all").Err(); err != nil {
			return fmt.Errorf("can't create user %s: %w", user, err)
		}
	}
	return nil
}

// startJobs starts clients that take locks until ctx ends. They continue after an error: users of the demo kill nodes.
func (n Nodes) startJobs(ctx context.Context, jobs []job) error {
	for _, j := range jobs {
		c, err := n.Open(client.Options{Addresses: n.Addrs, Name: j.name, Username: j.user, Password: password, Dial: n.Dial})
		if err != nil {
			return err
		}
		go func() {
			defer func() { _ = c.Close() }()
			for ctx.Err() == nil {
				j.turn(&j, ctx, c)
				sleep.For(about(j.pause), ctx.Done())
			}
		}()
	}
	return nil
}

// holdAndRelease acquires the lock, holds it and releases it.
func (j *job) holdAndRelease(ctx context.Context, c *client.Client) {
	if grant, err := j.lock(ctx, c, client.WithTTL(lease), client.WithNote(j.note)); err == nil {
		sleep.For(about(j.hold), grant.Context().Done())
		_ = grant.Unlock(ctx) // otherwise the lease expires
	}
}

// holdInSession opens a session, holds the lock in it, and closes it.
func (j *job) holdInSession(ctx context.Context, c *client.Client) {
	session, err := c.OpenSession(ctx, client.WithTTL(lease), client.WithNote(j.note))
	if err != nil {
		return
	}
	if grant, err := j.lock(ctx, c, client.WithSession(session), client.WithNote(j.note)); err == nil {
		sleep.For(about(j.hold), grant.Context().Done())
	}
	_ = session.Close(ctx) // otherwise the session expires
}

// abandon acquires the lock and lets its lease expire, as a client does that hangs.
func (j *job) abandon(ctx context.Context, c *client.Client) {
	if _, err := j.lock(ctx, c, client.WithTTL(abandonedLease), client.WithoutRenewal(), client.WithNote(j.note)); err == nil {
		sleep.For(abandonedLease, ctx.Done())
	}
}

// about returns a random time around d.
func about(d time.Duration) time.Duration { return d/2 + rand.N(d+time.Millisecond) }
