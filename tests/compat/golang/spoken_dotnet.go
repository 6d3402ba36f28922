package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// The key and the channel that StackExchange.Redis uses for itself.
const (
	tieBreaker    = "__Booksleeve_TieBreak"
	configChannel = "__Booksleeve_MasterChanged"
)

// multiplexerScript is how StackExchange.Redis sends a script.
var multiplexerScript = byHash(loadAnd(byText))

// answer is the reply to one command of a pipeline.
type answer struct {
	value any
	err   error
}

// handshake sends what StackExchange.Redis 2.7.33 sends on a new connection, in one pipeline: its name, the commands, and a tracer. It
// returns the answers by command.
func handshake(c redis.Conn, commands ...string) (map[string]answer, error) {
	commands = append([]string{
		"CLIENT SETNAME replay", "CLIENT SETINFO lib-name SE.Redis", "CLIENT SETINFO lib-ver 2.7.33", "CLIENT ID",
	}, commands...)
	for _, command := range commands {
		name, args, _ := strings.Cut(command, " ")
		if err := c.Send(name, redis.Args{}.AddFlat(strings.Fields(args))...); err != nil {
			return nil, err
		}
	}
	tracer := guidBytes()
	if err := errors.Join(c.Send("ECHO", tracer), c.Flush()); err != nil {
		return nil, err
	}
	answers := map[string]answer{}
	for _, command := range commands {
		value, err := c.Receive()
		answers[command] = answer{value, err}
	}
	if echo, err := redis.String(c.Receive()); err != nil || echo != tracer {
		return nil, fmt.Errorf("ECHO answered %q (%v)", echo, err)
	}
	return answers, nil
}

// greetAsMultiplexer greets on the connection for commands, and checks the answers that decide how the driver goes on.
func greetAsMultiplexer(c redis.Conn) error {
	const role, nodes, tie = "INFO replication", "CLUSTER NODES", "GET " + tieBreaker
	answers, err := handshake(c, "CONFIG GET slave-read-only", "CONFIG GET databases", "SENTINEL MASTERS", role, "INFO server", nodes, tie)
	if err != nil {
		return err
	}
	if info, _ := redis.String(answers[role].value, answers[role].err); !strings.Contains(info, "role:master") {
		return fmt.Errorf("the server isn't a master: %q", info)
	}
	if answers[nodes].err == nil {
		return fmt.Errorf("CLUSTER NODES answered %s: the driver would go by slots", answers[nodes].value)
	}
	return answers[tie].err
}

// subscribeAsMultiplexer greets on the connection for subscriptions.
func subscribeAsMultiplexer(c redis.Conn) error {
	if _, err := handshake(c); err != nil {
		return err
	}
	_, err := c.Do("SUBSCRIBE", configChannel)
	return err
}

// guidBytes is a value of 16 bytes that are no text.
func guidBytes() string {
	b := make([]byte, 16)
	_, _ = rand.Read(b)
	return string(b)
}

func guidText() string {
	b := guidBytes()
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// dotnetLock is what redlock-cs, ScarletLock and Redlock4Net have in common.
func dotnetLock(value func() string) *dialect {
	return &dialect{
		greet: greetAsMultiplexer, greetSubscriber: subscribeAsMultiplexer,
		value: value, acquire: setIfAbsent, release: multiplexerScript.release, releaseNeeds: one,
	}
}

// extendOrTake gives the lease again, takes a lock that is gone, and answers -1 for another's.
const extendOrTake = `local held = redis.call('GET', KEYS[1])
if held == false then
  return redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) and 1 or 0
end
if held == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return -1`

func redLockNet() *dialect {
	d := dotnetLock(guidText)
	d.keys = func(name string) []string { return []string{"redlock:" + name} }
	d.extend = func(c redis.Conn, key, value string, lease time.Duration) (bool, error) {
		return is(1)(multiplexerScript(c, extendOrTake, []string{key}, value, lease.Milliseconds()))
	}
	return d
}

func distributedLock() *dialect {
	d := dotnetLock(guidText)
	d.extend, d.releaseNeeds = multiplexerScript.extend, nil
	return d
}

// The semaphore is a sorted set of holders by the end of their leases, on the server's wall clock, with microseconds behind the point. The
// set itself lives for three leases. Only an acquire removes expired holders.
const (
	semaphoreNow = `redis.replicate_commands()
local clock = redis.call('TIME')
local now, lease = clock[1] * 1000 + clock[2] / 1000, tonumber(ARGV[2])
local function keepSet()
  if redis.call('PTTL', KEYS[1]) < 3 * lease then redis.call('PEXPIRE', KEYS[1], 3 * lease) end
end
`
	semaphoreTake = semaphoreNow + `redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
if redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[3]) then return 0 end
redis.call('ZADD', KEYS[1], now + lease, ARGV[1])
keepSet()
return 1`
	semaphoreExtend = semaphoreNow + `local changed = redis.call('ZADD', KEYS[1], 'XX', 'CH', now + lease, ARGV[1])
keepSet()
return changed`
)

func distributedSemaphore() *dialect {
	d := dotnetLock(guidText)
	d.acquire = func(c redis.Conn, key, value string, lease time.Duration) (bool, error) {
		return is(1)(multiplexerScript(c, semaphoreTake, []string{key}, value, lease.Milliseconds(), 1))
	}
	d.extend = func(c redis.Conn, key, value string, lease time.Duration) (bool, error) {
		return is(1)(multiplexerScript(c, semaphoreExtend, []string{key}, value, lease.Milliseconds()))
	}
	d.release = func(c redis.Conn, key, value string) (bool, error) {
		return is(1)(c.Do("ZREM", key, value))
	}
	d.releaseNeeds, d.flaws.keyOutlivesBy = nil, 2
	return d
}
