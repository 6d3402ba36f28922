package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"testing"
	"time"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/client/fence"
	servernode "github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/storage"
)

// node is the address of a real node, which lives as long as the tests.
var node string

func TestMain(m *testing.M) {
	const free = "127.0.0.1:0"
	cfg := servernode.DefaultConfig()
	cfg.Listen, cfg.RaftListen, cfg.Seats, cfg.HTTPListen = []string{free}, free, nil, nil
	cfg.ConfigureReplica = func(r *replica.Config) { r.Held = storage.NewMemory() }
	n, err := servernode.Start(context.Background(), cfg)
	if err != nil {
		log.Fatal(err)
	}
	node = n.Addrs().Shared[0]
	os.Exit(m.Run())
}

// connect returns a client of that node. For a cluster, list all nodes.
func connect() *client.Client {
	c, err := client.New(node)
	if err != nil {
		log.Fatal(err)
	}
	return c
}

func ExampleMutex_Lock() {
	c := connect()
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second) // limits only the wait
	defer cancel()
	grant, err := c.Mutex("door").Lock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	// Work under grant.Context(). Pass grant.Token() with every access to the resource,
	// beginning with the first read.
	fmt.Println(grant.State(), grant.Token() > 0)
	fmt.Println(grant.Unlock(ctx), context.Cause(grant.Context()))
	// Output:
	// safe true
	// <nil> client: the lock was released
}

func ExampleMutex_TryLock() {
	c := connect()
	defer c.Close()
	ctx := context.Background()
	grant, err := c.Mutex("window").TryLock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	_, err = c.Mutex("window").TryLock(ctx)
	fmt.Println(errors.Is(err, client.ErrHeld))
	fmt.Println(grant.Unlock(ctx))
	// Output:
	// true
	// <nil>
}

func ExampleMutex_Do() {
	c := connect()
	defer c.Close()
	err := c.Mutex("report").Do(context.Background(), func(ctx context.Context, g *client.Grant) error {
		// ctx is canceled before the lease can expire.
		fmt.Println("alone:", ctx.Err() == nil)
		return nil
	})
	fmt.Println(err)
	// Output:
	// alone: true
	// <nil>
}

// A holder passes the fence with its first access, even if that is a read. From then on
// the resource rejects every earlier holder.
func Example_fencing() {
	c := connect()
	defer c.Close()
	var gate fence.Gate // for a row of an SQL table, use fence.Row
	balance := 100
	err := c.Mutex("account:7").Do(context.Background(), func(_ context.Context, g *client.Grant) error {
		var read int
		if err := gate.Do(g.Token(), func() error { read = balance; return nil }); err != nil {
			return err
		}
		// If the process pauses here and a later holder reads, the write is rejected.
		return gate.Do(g.Token(), func() error { balance = read + 10; return nil })
	})
	fmt.Println(balance, err)
	// Output: 110 <nil>
}

func ExampleWithOwner() {
	c := connect()
	defer c.Close()
	door := c.Mutex("door", client.WithOwner("request 17"))
	err := door.Do(context.Background(), func(ctx context.Context, outer *client.Grant) error {
		// A function that needs the lock, too, need not know that it is held already.
		return door.Do(ctx, func(_ context.Context, inner *client.Grant) error {
			fmt.Println(inner.Token() == outer.Token())
			return nil
		})
	})
	fmt.Println(err)
	// Output:
	// true
	// <nil>
}

func ExampleElection() {
	c := connect()
	defer c.Close()
	ctx := context.Background()
	election := c.Election("scheduler")
	lead, err := election.Campaign(ctx, "10.0.0.7:8080")
	if err != nil {
		log.Fatal(err)
	}
	leader, err := election.Leader(ctx)
	fmt.Println(leader.Value, leader.Token == lead.Token(), err)
	fmt.Println(lead.Resign(ctx))
	// Output:
	// 10.0.0.7:8080 true <nil>
	// <nil>
}

func ExampleOnce() {
	c := connect()
	defer c.Close()
	job := c.Once("nightly-report", client.WithAtLeast(5*time.Minute), client.WithAtMost(time.Hour))
	// Two machines start it at nearly the same time.
	for range 2 {
		ran, err := job.Do(context.Background(), func(context.Context, *client.Grant) error { return nil })
		fmt.Println(ran, err)
	}
	// Output:
	// true <nil>
	// false <nil>
}

func ExampleSemaphore() {
	c := connect()
	defer c.Close()
	ctx := context.Background()
	printers := c.Semaphore("printers", 2)
	first, err1 := printers.Acquire(ctx)
	second, err2 := printers.Acquire(ctx)
	_, err3 := printers.TryAcquire(ctx)
	fmt.Println(err1, err2, err3)
	fmt.Println(first.Unlock(ctx), second.Unlock(ctx))
	// Output:
	// <nil> <nil> client: the lock is held
	// <nil> <nil>
}

func ExampleMultiLock() {
	c := connect()
	defer c.Close()
	ctx := context.Background()
	both, err := c.MultiLock([]string{"account:1", "account:2"}).Lock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(both.Tokens()), both.Unlock(ctx))
	// Output: 2 <nil>
}

func ExampleClient_OpenSession() {
	c := connect()
	defer c.Close()
	ctx := context.Background()
	session, err := c.OpenSession(ctx, client.WithTTL(10*time.Second), client.WithNote("worker 7"))
	if err != nil {
		log.Fatal(err)
	}
	shard, err := c.Mutex("shard:3", client.WithSession(session)).TryLock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(session.Close(ctx), shard.State())
	// Output: <nil> lost
}
