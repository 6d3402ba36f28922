package main

import (
	"crypto/md5"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// wallSeconds is the client's wall clock, as Ruby's libraries send it.
func wallSeconds() float64 { return float64(time.Now().UnixMicro()) / 1e6 }

// transact sends commands between MULTI and EXEC. It returns redis.ErrNil if a watched key has changed.
func transact(c redis.Conn, commands ...[]any) ([]int64, error) {
	_ = c.Send("MULTI") // Do reports a failed Send
	for _, command := range commands {
		_ = c.Send(command[0].(string), command[1:]...)
	}
	return redis.Int64s(c.Do("EXEC"))
}

const (
	queuedLockPrefix = "rql:lock:"
	queueSeconds     = 15 // after which a request is dropped from the queue
	addToLease       = `return redis.call('PEXPIRE', KEYS[1], ARGV[1] + redis.call('PTTL', KEYS[1]))`
)

func queueOf(lock string) string {
	return "rql:lock_queue:" + strings.TrimPrefix(lock, queuedLockPrefix)
}

// queuedLock is redis_queued_locks. Requests wait in a sorted set by their time of arrival, and the first may write the lock's hash. Neither
// the extension nor the release checks the owner.
func queuedLock() *dialect {
	return &dialect{
		value: guidText, acquire: queueUp, flaws: flaws{releasesAny: true, extendsAny: true},
		keys: func(name string) []string { return []string{queuedLockPrefix + name} },
		giveUp: func(c redis.Conn, lock, value string) (bool, error) {
			return is(1)(c.Do("ZREM", queueOf(lock), value))
		},
		extend: func(c redis.Conn, lock, _ string, lease time.Duration) (bool, error) {
			return is(1)(byText(c, addToLease, []string{lock}, lease.Milliseconds()))
		},
		release: func(c redis.Conn, lock, _ string) (bool, error) {
			replies, err := transact(c, []any{"ZREMRANGEBYSCORE", queueOf(lock), "-inf", "+inf"}, []any{"EXPIRE", lock, 0})
			return err == nil && replies[1] == 1, err
		},
	}
}

// queueUp tries up to four times, as the library does by itself: WATCH may also notice the end of another key.
func queueUp(c redis.Conn, lock, value string, lease time.Duration) (ok bool, err error) {
	for range 4 {
		ok, err = queueUpOnce(c, lock, value, lease)
		if !errors.Is(err, redis.ErrNil) {
			return ok, err
		}
	}
	return false, nil
}

// queueUpOnce returns redis.ErrNil if the lock has changed meanwhile.
func queueUpOnce(c redis.Conn, lock, value string, lease time.Duration) (bool, error) {
	queue, now := queueOf(lock), wallSeconds()
	for _, command := range [][]any{
		{"WATCH", lock}, {"HGET", lock, "acq_id"}, {"ZADD", queue, "NX", now, value}, {"ZREMRANGEBYSCORE", queue, "-inf", now - queueSeconds},
	} {
		if _, err := c.Do(command[0].(string), command[1:]...); err != nil {
			return false, err
		}
	}
	turn, err := hasTurn(c, lock, value)
	if err != nil {
		return false, err
	}
	if !turn {
		_, err := c.Do("UNWATCH")
		return false, err
	}
	_, err = transact(c,
		[]any{"ZREM", queue, value},
		[]any{"HSET", lock, "acq_id", value, "hst_id", "replay", "ts", now, "ini_ttl", lease.Milliseconds()},
		[]any{"PEXPIRE", lock, lease.Milliseconds()})
	return err == nil, err
}

// hasTurn reports whether a request is the first of the queue and the lock is free. If not, the library reads the lock for its log.
func hasTurn(c redis.Conn, lock, value string) (bool, error) {
	first, err := redis.Strings(c.Do("ZRANGE", queueOf(lock), 0, 0))
	if err != nil || len(first) == 0 {
		return false, err
	}
	if first[0] == value {
		if holder, err := c.Do("HGET", lock, "acq_id"); err != nil || holder == nil {
			return err == nil, err
		}
	}
	_, err = c.Do("HGETALL", lock)
	return false, err
}

// sidekiq-unique-jobs keeps the jobs that hold a digest in a hash, and all digests in a sorted set.
const (
	uniqueDigest = `local holders, index, job = KEYS[1], KEYS[2], ARGV[1]
local digest = string.gsub(holders, ':LOCKED$', '')
local holds = redis.call('HEXISTS', holders, job) == 1
`
	uniqueTake = uniqueDigest + `if not holds then
  if redis.call('HLEN', holders) > 0 then return nil end
  redis.call('HSET', holders, job, ARGV[3])
  redis.call('ZADD', index, tonumber(ARGV[4]), digest)
  redis.call('PEXPIRE', holders, tonumber(ARGV[2]))
end
return job`
	uniqueGive = uniqueDigest + `if holds then redis.call('HDEL', holders, job) end
local empty = redis.call('HLEN', holders) == 0
if empty then redis.call('ZREM', index, digest) end
if empty and holds then redis.call('UNLINK', holders) end
if empty or holds then return job end`
)

// sidekiqUnique is the lock type until_executed with a lock_ttl, which is in whole seconds. The key has a hash of the job, not a name.
func sidekiqUnique() *dialect {
	run := func(c redis.Conn, text, key, job string, args ...any) (bool, error) {
		got, err := redis.String(byHash(loadAnd(onlyByHash))(c, text, []string{key, "uniquejobs:digests"}, append([]any{job}, args...)...))
		return got == job, notNil(err)
	}
	return &dialect{
		value: guidText,
		keys: func(name string) []string {
			return []string{fmt.Sprintf("uniquejobs:%x:LOCKED", md5.Sum([]byte(name)))}
		},
		acquire: func(c redis.Conn, key, job string, lease time.Duration) (bool, error) {
			ok, err := run(c, uniqueTake, key, job, 1000*int(math.Ceil(lease.Seconds())), `{"type":"until_executed"}`, wallSeconds())
			if !ok {
				return false, errors.Join(err, countEvent(c, "lock_failed"))
			}
			return true, countEvent(c, "locked")
		},
		release: func(c redis.Conn, key, job string) (bool, error) {
			if ok, err := run(c, uniqueGive, key, job); !ok {
				return false, err
			}
			return true, countEvent(c, "unlocked")
		},
	}
}

// countEvent adds an event to the library's metrics of this minute, which it keeps for eight hours.
func countEvent(c redis.Conn, event string) error {
	key := "uniquejobs:metrics|" + time.Now().UTC().Format("060102|15:04")
	_ = c.Send("HINCRBY", key, "until_executed|"+event, 1) // Do reports the first error of the pipeline
	_ = c.Send("HINCRBY", key, "total|"+event, 1)
	_, err := c.Do("EXPIRE", key, 8*60*60)
	return err
}
