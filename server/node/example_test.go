package node_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/node"
)

func Example() {
	dir, err := os.MkdirTemp("", "locks")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	const free = "127.0.0.1:0"
	cfg := node.DefaultConfig()
	cfg.DataDir, cfg.Listen, cfg.RaftListen, cfg.Seats, cfg.HTTPListen = dir, []string{free}, free, nil, nil
	ctx := context.Background()
	n, err := node.Start(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("ready:", n.WaitReady(ctx))
	rdb := redis.NewClient(&redis.Options{Addr: n.Addrs().Shared[0]})
	fmt.Println("locked:", rdb.SetNX(ctx, "door", "alice", time.Minute).Val())
	fmt.Println("stopped:", errors.Join(rdb.Close(), n.Stop()))
	// Output:
	// ready: <nil>
	// locked: true
	// stopped: <nil>
}
