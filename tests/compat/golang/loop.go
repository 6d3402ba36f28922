package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

// loopPause is how long a worker waits before each extend and each release.
const loopPause = 50 * time.Millisecond

// runLoop runs redsync on go-redis, both with their default settings, until standard input ends. Each name has one worker,
// which numbers it anew for each cycle if it ends with a colon.
func runLoop(addrs, names []string) {
	locks := defaultRedsync(addrs)
	ctx, stop := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	for _, name := range names {
		workers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				if strings.HasSuffix(name, ":") {
					loopCycle(locks.NewMutex(fmt.Sprint(name, n)))
				} else {
					loopCycle(locks.NewMutex(name))
				}
			}
		})
	}
	// An error ends the input too.
	_, _ = io.Copy(io.Discard, os.Stdin)
	stop()
	workers.Wait()
}

func defaultRedsync(addrs []string) *redsync.Redsync {
	redis.SetLogger(silence{})
	var pools []redsyncredis.Pool
	for _, addr := range addrs {
		pools = append(pools, goredis.NewPool(redis.NewClient(goRedisOptions(addr))))
	}
	return redsync.New(pools...)
}

func loopCycle(m *redsync.Mutex) {
	held := timed(m.Name(), "acquire", func() (bool, error) { return true, m.Lock() })
	<-time.After(loopPause)
	if held {
		timed(m.Name(), "extend", m.Extend)
		<-time.After(loopPause)
		timed(m.Name(), "release", m.Unlock)
	}
}

// timed makes a call, prints its line, and reports whether it succeeded. Redsync returns the error of one master also beside a
// majority, so only an acquire is judged by its error.
func timed(name, kind string, call func() (bool, error)) bool {
	began := time.Now()
	ok, err := call()
	took := time.Since(began).Milliseconds()
	if ok && (err == nil || kind != "acquire") {
		fmt.Println(name, kind, took, "ok")
		return true
	}
	if err == nil {
		err = errors.New("refused")
	}
	fmt.Println(name, kind, took, "FAIL", strings.Join(strings.Fields(err.Error()), " "))
	return false
}
