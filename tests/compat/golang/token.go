package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	redigo "github.com/gomodule/redigo/redis"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// tokenReader is a locker of a library that may have token code. token returns errNone if it has none, and the driver's error for a null reply.
type tokenReader interface {
	token(ctx context.Context) (int64, error)
}

// tokenOf evaluates a locker's token code. It returns 0 for a null reply.
func tokenOf(ctx context.Context, l locker) (int64, error) {
	reader, ok := l.(tokenReader)
	if !ok {
		return 0, errNone
	}
	token, err := reader.token(ctx)
	if errors.Is(err, redis.Nil) || errors.Is(err, redigo.ErrNil) || rueidis.IsRedisNil(err) {
		return 0, nil
	}
	return token, err
}

// token: a holder reads its own token, and never that of its successor.
func (r *runner) token(ctx context.Context, name string) error {
	a, first, err := r.takeWithToken(ctx, name)
	if err != nil {
		return err
	}
	if err := r.expire(ctx, a, name); err != nil {
		return err
	}
	b, second, err := r.takeWithToken(ctx, name)
	if err != nil {
		return fmt.Errorf("the successor: %v", err)
	}
	if second <= first {
		return fmt.Errorf("the token %d follows %d", second, first)
	}
	switch late, err := tokenOf(ctx, a); {
	case err != nil:
		return err
	case late != 0 && late != first:
		return fmt.Errorf("the former holder of token %d read %d; its successor has %d", first, late, second)
	}
	return r.check(ctx, b, name, second)
}

// takeWithToken locks a free name, and returns the token, which LOCK.CHECK has accepted.
func (r *runner) takeWithToken(ctx context.Context, name string) (locker, int64, error) {
	l, err := r.take(ctx, name, lease)
	if err != nil {
		return nil, 0, err
	}
	token, err := tokenOf(ctx, l)
	if err != nil {
		return nil, 0, err
	}
	return l, token, r.check(ctx, l, name, token)
}

// check returns an error unless the token holds the lock.
func (r *runner) check(ctx context.Context, l locker, name string, token int64) error {
	if token <= 0 {
		return errors.New("the holder has no token")
	}
	if held, err := r.probes[0].Do(ctx, "LOCK.CHECK", keysOf(l, name)[0], token).Int(); held != 1 {
		return fmt.Errorf("LOCK.CHECK of the holder's token %d is %d (%v)", token, held, err)
	}
	return nil
}

// expire cuts a lease to 1 ms, and waits until no address that answers has the lock.
func (r *runner) expire(ctx context.Context, l locker, name string) error {
	if err := r.everywhere(ctx, l, name, func(key string) []any { return []any{"PEXPIRE", key, 1} }); err != nil {
		return err
	}
	deadline := time.Now().Add(freeWithin)
	for _, probe := range r.probes {
		for probe.Exists(ctx, keysOf(l, name)...).Val() > 0 {
			if time.Now().After(deadline) {
				return fmt.Errorf("not expired after %v", freeWithin)
			}
		}
	}
	return nil
}

// bareToken is a locker that reads the token without its owner.
type bareToken struct {
	locker
	client *redis.Client
	name   string
}

func (l bareToken) token(ctx context.Context) (int64, error) {
	return l.client.Do(ctx, "LOCK.TOKEN", l.name).Int64()
}

// runBareToken is the control of the case token: it runs the case with unsafe code, and prints the failure.
func runBareToken(addr, name string) {
	ctx, cancel := context.WithTimeout(context.Background(), caseLimit)
	defer cancel()
	newLocker, err := redsyncOnGoRedis([]string{addr})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	client := redis.NewClient(goRedisOptions(addr))
	r := runner{probes: []*redis.Client{client}, newLocker: func(name string, lease time.Duration) locker {
		return bareToken{newLocker(name, lease), client, name}
	}}
	fmt.Println(r.token(ctx, name))
}
