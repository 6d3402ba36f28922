package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Replays of libraries that the tests don't install. Each sends its library's commands and keys, with scripts of the same effect, on a
// driver that adds nothing of its own.

// dialect is what a replayed library sends to one master.
type dialect struct {
	// greet is what its driver says on a fresh connection; nil for nothing.
	greet func(c redis.Conn) error
	// greetSubscriber is what its driver sends on a second connection; nil if it opens none.
	greetSubscriber func(c redis.Conn) error
	value           func() string
	// acquire, extend and release say whether this master agreed. A dialect
	// without extend has none.
	acquire func(c redis.Conn, key, value string, lease time.Duration) (bool, error)
	extend  func(c redis.Conn, key, value string, lease time.Duration) (bool, error)
	release func(c redis.Conn, key, value string) (bool, error)
	// giveUp is sent after a failed try that doesn't wait; nil for nothing.
	giveUp func(c redis.Conn, key, value string) (bool, error)
	// flaws are the ways in which the library departs from the cases.
	flaws flaws
	// keys are what a lock's keys are called, if not as the lock. The functions above get the first as key.
	keys func(name string) []string
	// releaseNeeds is how many of n masters must agree; nil for a majority, as extending needs.
	releaseNeeds func(n int) int
	// tokenCommand reads the token; nil if the library hides its owner.
	tokenCommand []string
}

func majority(n int) int { return n/2 + 1 }

// one is for those that count a single agreement as success.
func one(int) int { return 1 }

const dialLimit = 2 * time.Second

func (d *dialect) open(addrs []string) (factory, error) {
	var masters []*redis.Pool
	for _, addr := range addrs {
		masters = append(masters, &redis.Pool{MaxIdle: 64, Dial: func() (redis.Conn, error) { return d.dial(addr) }})
	}
	return d.lockers(masters), nil
}

// dial connects and greets.
func (d *dialect) dial(addr string) (redis.Conn, error) {
	if d.greetSubscriber != nil {
		c, err := dialAndGreet(addr, d.greetSubscriber)
		if err != nil {
			return nil, err
		}
		c.Close()
	}
	return dialAndGreet(addr, d.greet)
}

func dialAndGreet(addr string, greet func(redis.Conn) error) (redis.Conn, error) {
	c, err := redis.DialURL(addr, redis.DialConnectTimeout(dialLimit), redis.DialReadTimeout(10*time.Second))
	if err != nil || greet == nil {
		return c, err
	}
	if err := greet(c); err != nil {
		c.Close()
		return nil, fmt.Errorf("greeting: %w", err)
	}
	return c, nil
}

func (d *dialect) lockers(masters []*redis.Pool) factory {
	return func(name string, lease time.Duration) locker {
		l := &spokenLocker{dialect: d, masters: masters, name: name, lease: lease}
		if d.value != nil {
			l.value = d.value()
		}
		return l
	}
}

type spokenLocker struct {
	*dialect
	masters []*redis.Pool
	name    string
	value   string
	lease   time.Duration
}

func (l *spokenLocker) keys() []string {
	if l.dialect.keys == nil {
		return []string{l.name}
	}
	return l.dialect.keys(l.name)
}

// count asks all masters at once and counts those that agree. It fails only if none answered.
func (l *spokenLocker) count(ask func(c redis.Conn) (bool, error)) (int, error) {
	var mu sync.Mutex
	agreed, failed := 0, []error{}
	var all sync.WaitGroup
	for _, m := range l.masters {
		all.Go(func() {
			c := m.Get()
			defer c.Close()
			ok, err := ask(c)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = append(failed, err)
			} else if ok {
				agreed++
			}
		})
	}
	all.Wait()
	if len(failed) == len(l.masters) {
		return 0, errors.Join(failed...)
	}
	return agreed, nil
}

func (l *spokenLocker) tryLock(context.Context) (bool, error) {
	ok, err := l.attempt()
	if !ok && err == nil && l.giveUp != nil {
		_, err = l.count(func(c redis.Conn) (bool, error) { return l.giveUp(c, l.keys()[0], l.value) })
	}
	return ok, err
}

// attempt asks every master once, and takes its votes back if they are no quorum.
func (l *spokenLocker) attempt() (bool, error) {
	sent := time.Now()
	n, err := l.count(func(c redis.Conn) (bool, error) { return l.acquire(c, l.keys()[0], l.value, l.lease) })
	valid := l.lease - l.lease/100 - 2*time.Millisecond - time.Since(sent)
	if err == nil && n >= majority(len(l.masters)) && valid > 0 {
		return true, nil
	}
	if n > 0 {
		_, _ = l.count(func(c redis.Conn) (bool, error) { return l.release(c, l.keys()[0], l.value) })
	}
	return false, err
}

func (l *spokenLocker) lock(ctx context.Context) error {
	for {
		ok, err := l.attempt()
		if ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(10*time.Millisecond + rand.N(30*time.Millisecond)):
		}
	}
}

func (l *spokenLocker) knownFlaws() flaws { return l.flaws }

func (l *spokenLocker) canExtend() bool { return l.dialect.extend != nil }

func (l *spokenLocker) extend(context.Context) (bool, error) {
	n, err := l.count(func(c redis.Conn) (bool, error) { return l.dialect.extend(c, l.keys()[0], l.value, l.lease) })
	return n >= majority(len(l.masters)), err
}

func (l *spokenLocker) unlock(context.Context) (bool, error) {
	n, err := l.count(func(c redis.Conn) (bool, error) { return l.release(c, l.keys()[0], l.value) })
	needs := majority
	if l.releaseNeeds != nil {
		needs = l.releaseNeeds
	}
	return n >= needs(len(l.masters)), err
}

// evaluator sends a script in the way of one driver.
type evaluator func(c redis.Conn, text string, keys []string, args ...any) (any, error)

func keysAndArgs(keys []string, args []any) redis.Args {
	return redis.Args{len(keys)}.AddFlat(keys).Add(args...)
}

// byText always sends EVAL.
func byText(c redis.Conn, text string, keys []string, args ...any) (any, error) {
	return c.Do("EVAL", redis.Args{text}.Add(keysAndArgs(keys, args)...)...)
}

// onlyByHash sends EVALSHA.
func onlyByHash(c redis.Conn, text string, keys []string, args ...any) (any, error) {
	return c.Do("EVALSHA", redis.Args{redis.NewScript(0, text).Hash()}.Add(keysAndArgs(keys, args)...)...)
}

// byHash sends EVALSHA, and uses the fallback if the server doesn't know the script.
func byHash(fallback evaluator) evaluator {
	return func(c redis.Conn, text string, keys []string, args ...any) (any, error) {
		v, err := onlyByHash(c, text, keys, args...)
		if err == nil || !strings.HasPrefix(err.Error(), "NOSCRIPT ") {
			return v, err
		}
		return fallback(c, text, keys, args...)
	}
}

// loadAnd sends SCRIPT LOAD first.
func loadAnd(run evaluator) evaluator {
	return func(c redis.Conn, text string, keys []string, args ...any) (any, error) {
		if sha, err := redis.String(c.Do("SCRIPT", "LOAD", text)); err != nil || sha != redis.NewScript(0, text).Hash() {
			return nil, fmt.Errorf("SCRIPT LOAD answered %q, %v", sha, err)
		}
		return run(c, text, keys, args...)
	}
}

// is says whether a script answered the number.
func is(want int64) func(any, error) (bool, error) {
	return func(v any, err error) (bool, error) {
		n, err := redis.Int64(v, err)
		return n == want, err
	}
}

const (
	deleteIfEqual = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('DEL', KEYS[1])`
	expireIfEqual = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('PEXPIRE', KEYS[1], ARGV[2])`
)

// setIfAbsent is SET with NX, in whole seconds where the lease is.
func setIfAbsent(c redis.Conn, key, value string, lease time.Duration) (bool, error) {
	unit, n := "PX", lease.Milliseconds()
	if lease%time.Second == 0 {
		unit, n = "EX", int64(lease/time.Second)
	}
	return answeredOK(c.Do("SET", key, value, unit, n, "NX"))
}

// answeredOK says whether SET took effect: OK, or nil where its condition didn't hold.
func answeredOK(v any, err error) (bool, error) {
	text, err := redis.String(v, err)
	if errors.Is(err, redis.ErrNil) {
		return false, nil
	}
	return text == "OK", err
}

func (run evaluator) release(c redis.Conn, key, value string) (bool, error) {
	return is(1)(run(c, deleteIfEqual, []string{key}, value))
}

func (run evaluator) extend(c redis.Conn, key, value string, lease time.Duration) (bool, error) {
	return is(1)(run(c, expireIfEqual, []string{key}, value, lease.Milliseconds()))
}
