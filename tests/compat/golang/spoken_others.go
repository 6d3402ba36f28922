package main

import (
	"errors"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Deno DLM: scripts over any number of keys, that answer how many they reached.
const (
	takeAll = `for _, key in ipairs(KEYS) do
  if redis.call('EXISTS', key) == 1 then return 0 end
end
for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1], 'PX', ARGV[2]) end
return #KEYS`
	extendAll = `for _, key in ipairs(KEYS) do
  if redis.call('GET', key) ~= ARGV[1] then return 0 end
end
for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1], 'PX', ARGV[2]) end
return #KEYS`
	releaseAll = `local n = 0
for _, key in ipairs(KEYS) do
  if redis.call('GET', key) == ARGV[1] then
    redis.pcall('DEL', key)
    n = n + 1
  end
end
return n`
)

func denoLock() *dialect {
	keys := func(name string) []string { return []string{name, name + ":second"} }
	count := func(text, name string, args ...any) func(redis.Conn) (bool, error) {
		return func(c redis.Conn) (bool, error) { return is(2)(byHash(byText)(c, text, keys(name), args...)) }
	}
	return &dialect{
		value: guidText, keys: keys,
		acquire: func(c redis.Conn, name, value string, lease time.Duration) (bool, error) {
			return count(takeAll, name, value, lease.Milliseconds())(c)
		},
		extend: func(c redis.Conn, name, value string, lease time.Duration) (bool, error) {
			return count(extendAll, name, value, lease.Milliseconds())(c)
		},
		release: func(c redis.Conn, name, value string) (bool, error) {
			return count(releaseAll, name, value)(c)
		},
	}
}

// redis-plus-plus locks by SET NX and, in one of its two ways, does the rest in transactions.
func plusPlusVessel() *dialect {
	run := evaluator(byText)
	return &dialect{value: guidText, acquire: setMillis, extend: run.extend, release: run.release, releaseNeeds: one}
}

func plusPlusTx() *dialect {
	return &dialect{
		value: guidText, acquire: setMillis, releaseNeeds: one, flaws: flaws{extendsAny: true},
		// A master that has another value, or none, counts as extended.
		extend: func(c redis.Conn, key, value string, lease time.Duration) (bool, error) {
			_, err := ifEqual(c, key, value, "PEXPIRE", key, lease.Milliseconds())
			return err == nil, err
		},
		release: func(c redis.Conn, key, value string) (bool, error) {
			return ifEqual(c, key, value, "DEL", key)
		},
	}
}

func setMillis(c redis.Conn, key, value string, lease time.Duration) (bool, error) {
	return answeredOK(c.Do("SET", key, value, "PX", lease.Milliseconds(), "NX"))
}

// ifEqual runs one command in a transaction that only stands while key has the value.
func ifEqual(c redis.Conn, key, value, command string, args ...any) (bool, error) {
	if _, err := c.Do("WATCH", key); err != nil {
		return false, err
	}
	held, err := redis.String(c.Do("GET", key))
	if held != value {
		return false, notNil(err)
	}
	if _, err := c.Do("MULTI"); err != nil {
		return false, err
	}
	if _, err := c.Do(command, args...); err != nil {
		return false, err
	}
	replies, err := redis.Int64s(c.Do("EXEC"))
	if errors.Is(err, redis.ErrNil) {
		return false, nil
	}
	return err == nil && replies[0] == 1, err
}

func notNil(err error) error {
	if errors.Is(err, redis.ErrNil) {
		return nil
	}
	return err
}
