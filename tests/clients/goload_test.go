package clients_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/client"
)

// goLoad has the client under load, and the application's own pool, which also plays the rival.
type goLoad struct {
	c   *client.Client
	app *redis.Client
}

// loadInGo is the load program of the Go client. Its arguments are ADDRESS SCENARIO N. The scenario "rounds" needs virtual time, and is
// TestRoundsAreFlat of package client.
func loadInGo(args []string) error {
	if len(args) != 3 {
		return errors.New("want the arguments ADDRESS SCENARIO N")
	}
	n, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	c, err := client.Open(client.Options{Addresses: args[:1], Username: "app", Password: "secret"})
	if err != nil {
		return err
	}
	defer c.Close()
	l := goLoad{c, redis.NewClient(&redis.Options{Addr: args[0], Username: "app", Password: "secret", PoolSize: 4, MaxRetries: -1})}
	defer l.app.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	switch args[1] {
	case "one-name":
		return l.waiters(ctx, n, 1)
	case "many-names":
		return l.waiters(ctx, n, n)
	case "held":
		return l.held(ctx, time.Duration(n)*time.Second)
	case "cycles":
		return l.cycles(ctx, n)
	}
	return fmt.Errorf("unknown scenario %q", args[1])
}

// goEach starts n calls of f. The result waits for them, or for the first error.
func goEach(n int, f func(i int) error) (wait func() error) {
	errs := make(chan error, n)
	for i := range n {
		go func() { errs <- f(i) }()
	}
	return func() (err error) {
		for i := 0; i < n && err == nil; i++ {
			err = <-errs
		}
		return err
	}
}

// goUsage is what the process uses.
type goUsage struct{ heapKiB, goroutines, files int }

// goFilesMax allows for the client's connections without those of Do, the application's, and the files of the runtime.
const goFilesMax = 24 + 4 + 12

func measureGo() (goUsage, error) {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	files, err := os.ReadDir("/dev/fd")
	if len(files) > goFilesMax {
		err = fmt.Errorf("%d open files", len(files))
	}
	return goUsage{int(m.HeapAlloc >> 10), runtime.NumGoroutine(), len(files)}, err
}

func (l goLoad) cycle(ctx context.Context, name string) error {
	return l.c.Mutex(name).Do(ctx, func(context.Context, *client.Grant) error { return nil })
}

// waiters has n waiters wait for names that the rival holds.
func (l goLoad) waiters(ctx context.Context, n, names int) error {
	name := func(i int) string { return fmt.Sprint("go:wait:", names, ":", i%names) }
	rival := func(verb string, more ...any) (err error) {
		for i := 0; i < names && err == nil; i++ {
			err = l.app.Do(ctx, append([]any{verb, name(i), "rival"}, more...)...).Err()
		}
		return err
	}
	if err := rival("LOCK.ACQUIRE", 600_000); err != nil {
		return err
	}
	inside, tokens := make([]atomic.Int64, names), make([]atomic.Int64, names)
	wait := goEach(n, func(i int) error {
		return l.c.Mutex(name(i)).Do(ctx, func(_ context.Context, g *client.Grant) error {
			defer inside[i%names].Add(-1)
			if holders, last := inside[i%names].Add(1), tokens[i%names].Swap(g.Token()); holders > 1 || last >= g.Token() {
				return fmt.Errorf("%d holders, token %d after %d", holders, g.Token(), last)
			}
			runtime.Gosched()
			return nil
		})
	})
	if _, err := l.c.Mutex(name(0), client.WithMaxWait(500*time.Millisecond)).Lock(ctx); !errors.Is(err, client.ErrHeld) {
		return fmt.Errorf("a limited wait among the others ended with %v", err)
	}
	began := time.Now()
	err := l.cycle(ctx, "go:free:"+name(0))
	free := time.Since(began)
	if err != nil || free > 2*time.Second {
		return fmt.Errorf("a free name took %v: %v", free, err)
	}
	usage, err := measureGo()
	if err := cmp.Or(err, rival("LOCK.RELEASE")); err != nil {
		return err
	}
	err = wait()
	fmt.Printf("%d waiters for %d names in %v, a free name in %v, %+v\n", n, names, time.Since(began), free, usage)
	return err
}

// held holds 1,000 locks for d beside blocking commands, in the application's pool and through Client.Do.
func (l goLoad) held(ctx context.Context, d time.Duration) error {
	grants := make([]*client.Grant, 1000)
	err := goEach(len(grants), func(i int) (err error) {
		grants[i], err = l.c.Mutex(fmt.Sprint("go:held:", i), client.WithTTL(3*time.Second)).Lock(ctx)
		return err
	})()
	if err != nil {
		return err
	}
	end := time.Now().Add(d)
	err = goEach(8, func(i int) (err error) {
		for err == nil && time.Now().Before(end) {
			if i < 4 {
				_, err = l.c.Do(ctx, "BLPOP", "go:jobs", 1)
				continue
			}
			err = l.app.BLPop(ctx, time.Second, "go:jobs").Err()
			if errors.Is(err, redis.Nil) {
				err = nil
			}
		}
		return err
	})()
	usage, tooMany := measureGo()
	lost := goEach(len(grants), func(i int) error { return cmp.Or(context.Cause(grants[i].Context()), grants[i].Unlock(ctx)) })()
	fmt.Printf("%d locks held for %v, %+v\n", len(grants), d, usage)
	return errors.Join(err, tooMany, lost)
}

// cycles compares the usage before and after n cycles of 16 workers. Half of the cycles have a name of their own.
func (l goLoad) cycles(ctx context.Context, n int) error {
	var count atomic.Int64
	upTo := func(last int) (goUsage, error) {
		err := goEach(16, func(int) (err error) {
			for i := count.Add(1); i <= int64(last) && err == nil; i = count.Add(1) {
				if i%2 == 0 {
					i -= i % 8
				}
				err = l.cycle(ctx, fmt.Sprint("go:cycle:", i))
			}
			return err
		})()
		usage, tooMany := measureGo()
		return usage, cmp.Or(err, tooMany)
	}
	const warmUp = 1000
	before, err := upTo(warmUp)
	if err != nil {
		return err
	}
	after, err := upTo(warmUp + n)
	fmt.Printf("%d cycles, from %+v to %+v\n", n, before, after)
	buffersKiB := 128 * max(0, after.files-before.files)
	if after.heapKiB > before.heapKiB+buffersKiB+512 || after.goroutines > before.goroutines+20 {
		return errors.New("the usage has grown")
	}
	return err
}
