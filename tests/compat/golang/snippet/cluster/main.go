// Command cluster takes the lock "report" with redsync, on a client of Redis Cluster.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

func main() {
	ctx := context.Background()
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{"node1:6379", "node2:6379", "node3:6379"},
		// By default it refreshes the topology only once a minute.
		ClusterStateReloadInterval: time.Second,
		DialerRetries:              1,
	})
	mutex := redsync.New(goredis.NewPool(client)).NewMutex("report")
	if err := mutex.LockContext(ctx); err != nil {
		log.Fatal(err)
	}
	token, err := client.Do(ctx, "LOCK.TOKEN", mutex.Name(), mutex.Value()).Int64()
	if err != nil {
		log.Fatal("no token: ", err) // redis.Nil: the lock is already lost
	}
	fmt.Println("locked", token)
	if ok, err := mutex.UnlockContext(ctx); !ok || err != nil {
		log.Fatal("not released: ", err)
	}
}
