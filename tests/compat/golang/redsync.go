package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	redsyncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/gomodule/redigo/redis"
	goredislib "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
)

func redsyncOnGoRedis(addrs []string) (factory, error) {
	var pools []redsyncPool
	for _, addr := range addrs {
		opt := goRedisOptions(addr)
		if !defaultSettings {
			opt.PoolSize = 64
			// By itself it dials a dead master five times, which outlasts a short lease.
			opt.DialerRetries = 1
		}
		pools = append(pools, goRedisPool(goredislib.NewClient(opt)))
	}
	return redsyncLockers(pools), nil
}

func redsyncOnRedigo(addrs []string) (factory, error) {
	var pools []redsyncPool
	for _, addr := range addrs {
		pool := &redis.Pool{MaxIdle: 64, Dial: func() (redis.Conn, error) { return redis.DialURL(addr) }}
		pools = append(pools, redigoPool(pool))
	}
	return redsyncLockers(pools), nil
}

func redsyncOnRueidis(addrs []string) (factory, error) {
	var pools []redsyncPool
	for _, addr := range addrs {
		// Client-side caching needs CLIENT TRACKING; a lock needs no cache.
		opt := rueidis.MustParseURL(addr)
		opt.DisableCache = !defaultSettings
		client, err := rueidis.NewClient(opt)
		if err != nil && len(addrs) == 1 {
			return nil, err
		}
		if err != nil {
			// It doesn't make a client of a dead master, so its vote is lost by another way.
			pools = append(pools, redsyncPool{Pool: deadPool{err}})
			continue
		}
		pools = append(pools, rueidisPool(client))
	}
	return redsyncLockers(pools), nil
}

// deadPool is a master that can't be reached.
type deadPool struct{ err error }

func (p deadPool) Get(context.Context) (redsyncredis.Conn, error) { return nil, p.err }

func redsyncLockers(pools []redsyncPool) factory {
	var masters []redsyncredis.Pool
	for _, pool := range pools {
		masters = append(masters, pool.Pool)
	}
	rs := redsync.New(masters...)
	return func(name string, lease time.Duration) locker {
		mutex := rs.NewMutex(name, redsync.WithExpiry(lease), redsync.WithTries(400),
			redsync.WithRetryDelayFunc(func(int) time.Duration { return 10*time.Millisecond + rand.N(30*time.Millisecond) }))
		if !defaultSettings {
			redsync.WithTimeoutFactor(0.8).Apply(mutex)
		}
		return redsyncLocker{m: mutex, several: len(pools) > 1, read: pools[0].read}
	}
}

type redsyncLocker struct {
	m       *redsync.Mutex
	several bool // masters
	read    func(context.Context, *redsync.Mutex) (int64, error)
}

func (l redsyncLocker) tryLock(ctx context.Context) (bool, error) {
	err := l.m.TryLockContext(ctx)
	var taken *redsync.ErrTaken
	if errors.As(err, &taken) || errors.Is(err, redsync.ErrFailed) {
		return false, nil
	}
	// Of several masters one may be dead, and the library may tell of that one.
	var dead *redsync.RedisError
	if l.several && errors.As(err, &dead) {
		return false, nil
	}
	return err == nil, err
}

func (l redsyncLocker) lock(ctx context.Context) error { return l.m.LockContext(ctx) }

func (l redsyncLocker) extend(ctx context.Context) (bool, error) { return l.m.ExtendContext(ctx) }

func (l redsyncLocker) unlock(ctx context.Context) (bool, error) { return l.m.UnlockContext(ctx) }

func (l redsyncLocker) token(ctx context.Context) (int64, error) { return l.read(ctx, l.m) }

// redsyncPool is a master, and the token code for its driver.
type redsyncPool struct {
	redsyncredis.Pool
	read func(ctx context.Context, mutex *redsync.Mutex) (int64, error)
}

func goRedisPool(client goredislib.UniversalClient) redsyncPool {
	return redsyncPool{goredis.NewPool(client), func(ctx context.Context, mutex *redsync.Mutex) (int64, error) {
		// token-begin redsync-go-redis
		token, err := client.Do(ctx, "LOCK.TOKEN", mutex.Name(), mutex.Value()).Int64()
		// token-end
		return token, err
	}}
}

func redigoPool(pool *redis.Pool) redsyncPool {
	return redsyncPool{redsyncredigo.NewPool(pool), func(_ context.Context, mutex *redsync.Mutex) (int64, error) {
		conn := pool.Get()
		defer conn.Close()
		// token-begin redsync-redigo
		token, err := redis.Int64(conn.Do("LOCK.TOKEN", mutex.Name(), mutex.Value()))
		// token-end
		return token, err
	}}
}

func rueidisPool(client rueidis.Client) redsyncPool {
	return redsyncPool{redsyncrueidis.NewPool(rueidiscompat.NewAdapter(client)), func(ctx context.Context, mutex *redsync.Mutex) (int64, error) {
		// token-begin redsync-rueidis
		cmd := client.B().Arbitrary("LOCK.TOKEN").Keys(mutex.Name()).Args(mutex.Value()).Build()
		token, err := client.Do(ctx, cmd).AsInt64()
		// token-end
		return token, err
	}}
}
