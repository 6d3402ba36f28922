package process_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

// neighbor is a user with a bug. Each of its connections repeats step, with a number that never repeats. step returns true if the bug
// has had its full effect.
type neighbor struct {
	user  string
	conns int
	step  func(t *testing.T, c *redis.Client, n int64) bool
}

var largeValue = strings.Repeat("v", 1_000_000)

var neighbors = []neighbor{
	{"values", 64, func(t *testing.T, c *redis.Client, n int64) bool {
		return c.Set(t.Context(), fmt.Sprint("values:", n%16), largeValue, time.Minute).Err() == nil
	}},
	{"texts", 100, func(t *testing.T, c *redis.Client, n int64) bool {
		text := fmt.Sprintf("if redis.call('get', KEYS[1]) == '%d' then return redis.call('del', KEYS[1]) end return 0", n)
		return c.Eval(t.Context(), text, []string{"texts:lock"}).Err() == nil
	}},
	{"sessions", 1, func(t *testing.T, c *redis.Client, n int64) bool {
		session := c.Do(t.Context(), "SESSION.OPEN", 600_000).Val()
		err := pipeline(t, c, 10_000, func(i int) []any {
			return []any{"LOCK.ACQUIRE", fmt.Sprint("sessions:", n, ":", i), "o", 0, "SESSION", session}
		})
		return c.Do(t.Context(), "SESSION.CLOSE", session).Err() == nil && err == nil
	}},
	{"keys", 3, func(t *testing.T, c *redis.Client, n int64) bool {
		err := pipeline(t, c, 100, func(i int) []any { return []any{"SET", fmt.Sprint("keys:", n, ":", i), largeValue[:10_000]} })
		return redis.HasErrorPrefix(err, "OOM")
	}},
	{"scripts", 1, func(t *testing.T, c *redis.Client, n int64) bool {
		return pipeline(t, c, 10_000, func(i int) []any { return []any{"SCRIPT", "LOAD", fmt.Sprint("return ", n, " + ", i)} }) == nil
	}},
	{"connections", 3, leakConnection},
}

// endlessScripts run one at a time: each takes all the time that the state machine has.
var endlessScripts = []neighbor{
	endless("endless-loop", ""),
	endless("endless-writes", "redis.call('zadd', KEYS[1], i, i)"),
	endless("endless-allocation", "t['k' .. i] = {}"),
}

// endless returns a neighbor whose script repeats a statement until it is stopped.
func endless(user, statement string) neighbor {
	return neighbor{user, 30, func(t *testing.T, c *redis.Client, _ int64) bool {
		err := c.Eval(t.Context(), "local t = {} for i = 1, math.huge do "+statement+" end", []string{user + ":key"}).Err()
		return redis.HasErrorPrefix(err, "script exceeded its budget")
	}}
}

func pipeline(t *testing.T, c *redis.Client, n int, command func(int) []any) error {
	pipe := c.Pipeline()
	for i := range n {
		pipe.Do(t.Context(), command(i)...)
	}
	_, err := pipe.Exec(t.Context())
	return err
}

// leakConnection opens another connection, and keeps it unless it is refused.
func leakConnection(t *testing.T, c *redis.Client, _ int64) (refused bool) {
	conn, err := net.Dial("tcp", c.Options().Addr)
	if err != nil {
		return false
	}
	reply := make([]byte, 200)
	_, err = fmt.Fprint(conn, "AUTH connections secret\r\n")
	if err == nil {
		_, err = conn.Read(reply)
	}
	if err == nil && reply[0] == '+' {
		t.Cleanup(func() { check(t, conn.Close()) })
		return false
	}
	if err := conn.Close(); err != nil {
		t.Error(err)
	}
	<-time.After(10 * time.Millisecond) // as a driver does before it retries
	return strings.Contains(string(reply), "max number of clients")
}

// runNeighbors runs neighbors on all nodes for a duration, and further until each has had its effect.
func runNeighbors(t *testing.T, c *process.Cluster, noisy []neighbor, duration time.Duration) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	connected := make(chan struct{})
	var steps atomic.Int64
	effects := make([]atomic.Int64, len(noisy))
	for i, n := range noisy {
		for j := range n.conns {
			conn := connect(t, c.Nodes[j%3], n.user)
			running.Go(func() {
				for <-connected; ctx.Err() == nil; {
					if n.step(t, conn, steps.Add(1)) {
						effects[i].Add(1)
					}
				}
			})
		}
	}
	close(connected)
	<-time.After(duration)
	for i, n := range noisy {
		process.UntilWithin(t, 2*time.Minute, "the bug of "+n.user+" has its effect", func() bool { return effects[i].Load() > 0 })
	}
	for i, n := range noisy {
		t.Logf("%s: %d times", n.user, effects[i].Load())
	}
}
