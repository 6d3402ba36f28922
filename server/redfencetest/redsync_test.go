package redfencetest_test

import (
	"testing"

	"github.com/go-redsync/redsync/v4"
	rs "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/redfencetest"
)

func TestLockSurvivesTheLeader(t *testing.T) {
	c := redfencetest.Start(t, 3)
	var pools []rs.Pool
	for _, addr := range c.Seats() {
		pools = append(pools, goredis.NewPool(redis.NewClient(&redis.Options{Addr: addr})))
	}
	locks := redsync.New(pools...)
	mine := locks.NewMutex("door")
	if err := mine.Lock(); err != nil {
		t.Fatal(err)
	}
	c.StopLeader()
	if ok, err := mine.Extend(); !ok {
		t.Fatalf("the lock was lost: %v", err)
	}
	if locks.NewMutex("door").TryLock() == nil {
		t.Fatal("the lock was granted twice")
	}
}
