package linear

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// Keys are the native locks that NativeClient takes.
var Keys = []string{"door", "gate", "pool"}

// PlainKeys are the locks that PlainClient takes.
var PlainKeys = []string{"k0", "k1", "k2"}

// leaseMillis is a lease that no run outlives.
const leaseMillis = 3_600_000

// ReleaseScript deletes a plain lock that still has the holder's value, as lock libraries do.
const ReleaseScript = `if redis.call("get",KEYS[1]) == ARGV[1] then return redis.call("del",KEYS[1]) else return 0 end`

// NativeClient takes native locks and lets them go until ctx ends, with pauses of up
// to rest, and records it. What it was not told it asks again, with the same owner.
// Now and then it tries to release a lock as somebody who doesn't hold it.
// The clients with the ids 3 to 5 wait with ASYNC, and the others block.
func NativeClient(ctx context.Context, id int, conn *redis.Client, rng *rand.Rand, rest time.Duration, h *History) {
	c := client{ctx: ctx, id: id, conn: conn, rng: rng, rest: rest, h: h}
	c.runNative(ctx)
}

// runNative starts new acquires until ctx ends.
func (c *client) runNative(ctx context.Context) {
	if c.id/3 == 1 {
		c.runAsync(ctx)
		return
	}
	for ctx.Err() == nil {
		in := c.request("acquire")
		if c.rng.IntN(6) == 0 {
			c.release(in)
			continue
		}
		if c.rng.IntN(2) == 0 {
			in.Op = "wait"
		}
		if c.acquire(in) {
			c.pause()
			c.release(in)
		}
		c.pause()
	}
}

// PlainClient takes plain locks as lock libraries do, by SET with NX and PX, and releases
// them by ReleaseScript until ctx ends, with pauses of up to rest. In between it reads
// them. It records all commands in h. After a SET of unknown outcome it releases the
// lock, too: a node executes the commands of a client in their order.
func PlainClient(ctx context.Context, id int, conn *redis.Client, rng *rand.Rand, rest time.Duration, h *History) {
	c := client{ctx: ctx, id: id, conn: conn, rng: rng, rest: rest, h: h}
	held := map[string]string{} // the values of the locks that the client holds or may hold
	for round := 0; ctx.Err() == nil; round++ {
		key, value := PlainKeys[rng.IntN(len(PlainKeys))], fmt.Sprintf("c%d-%d", id, round)
		switch {
		case held[key] != "":
			out := h.Do(id, Request{key, "free", held[key]}, func() (string, error) {
				n, err := conn.Eval(ctx, ReleaseScript, []string{key}, held[key]).Int()
				return strconv.Itoa(n), err
			})
			if !out.Unknown {
				delete(held, key)
			}
		case rng.IntN(2) == 0:
			h.Do(id, Request{key, "look", ""}, func() (string, error) { return conn.Get(ctx, key).Result() })
		default:
			out := h.Do(id, Request{key, "take", value}, func() (string, error) {
				return conn.Do(ctx, "SET", key, value, "NX", "PX", leaseMillis).Text()
			})
			if out.Unknown || out.Text == "OK" {
				held[key] = value
			}
		}
		c.pause()
	}
}

type client struct {
	ctx  context.Context
	id   int
	conn *redis.Client
	rng  *rand.Rand
	rest time.Duration
	h    *History
	last int // see unique

	mixed bool // see MixedClient
}

// unique returns a new owner or wait id.
func (c *client) unique() string {
	c.last++
	return fmt.Sprintf("c%d-%d", c.id, c.last)
}

// args returns the command of a request for a native lock.
func (in Request) args() []string {
	args := []string{"LOCK.ACQUIRE", in.Key, in.Value, strconv.Itoa(leaseMillis)}
	switch in.Op {
	case "release":
		return []string{"LOCK.RELEASE", in.Key, in.Value}
	case "close":
		return []string{"SESSION.CLOSE", in.Value}
	case "all":
		return append([]string{"LOCK.ACQUIREALL", in.Value, strconv.Itoa(leaseMillis), strconv.Itoa(len(in.names()))}, in.names()...)
	case "session":
		return []string{"LOCK.ACQUIRE", in.Key, in.Value, "0", "SESSION", in.Value}
	case "shared":
		return append(args, "SHARED")
	}
	if in.Key == "pool" {
		args = append(args, "PERMITS", "2")
	}
	if in.Op == "wait" {
		args = append(args, "WAIT", "500")
	}
	return args
}

func (c *client) acquire(in Request) (granted bool) {
	out := c.ask(in)
	return out.Text != "" && !out.Unknown
}

func (c *client) release(in Request) {
	for _, name := range in.names() {
		c.ask(Request{name, "release", in.Value})
	}
}

func (c *client) pause() { c.sleep(time.Duration(c.rng.Int64N(int64(c.rest)))) }

func (c *client) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-c.ctx.Done():
	}
}

func (c *client) ask(in Request) Answer {
	var args []any
	for _, arg := range in.args() {
		args = append(args, arg)
	}
	for {
		out := c.h.Do(c.id, in, func() (string, error) {
			v, err := c.conn.Do(c.ctx, args...).Result()
			if list, ok := v.([]any); ok && err == nil {
				v = list[0]
			}
			if v == nil {
				return "", err
			}
			return strings.Trim(fmt.Sprint(v), "[]"), err // LOCK.ACQUIREALL returns a list of tokens
		})
		if !out.Unknown || c.ctx.Err() != nil {
			return out
		}
		c.pause()
	}
}
