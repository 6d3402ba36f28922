package clients_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/client"
)

type acquireFunc func(context.Context) (*client.Grant, error)

// goHold is the state of one hold in the Go worker.
type goHold struct {
	grant  atomic.Pointer[client.Grant]
	leave  chan struct{}
	cancel context.CancelFunc
	closes atomic.Bool // the client is closed at its end
}

// workInGo is the worker of the Go client. worker_test.go describes the protocol. make bench-waits also compiles this file alone, with the
// clients of earlier releases.
func workInGo() {
	options := client.Options{Username: os.Args[3], Addresses: os.Args[4:]}
	if options.Username != "" {
		options.Password = "secret"
	}
	c, err := client.Open(options)
	if err != nil {
		log.Fatal(err)
	}
	locks, holds := map[string]acquireFunc{}, map[string]*goHold{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		switch id := words[1]; words[0] {
		case "hold":
			key := fmt.Sprint(words[2:])
			if locks[key] == nil {
				locks[key] = goLock(c, words[2], words[3], millis(words[4]), millis(words[5]))
			}
			ctx, cancel := context.WithCancel(context.Background())
			h, acquire := &goHold{leave: make(chan struct{}), cancel: cancel}, locks[key]
			holds[id] = h
			go func() {
				err := h.run(ctx, id, acquire)
				if h.closes.Load() {
					c.Close()
				}
				fmt.Println(id, outcome(err))
			}()
		case "send":
			go func() {
				_, err := c.Do(context.Background(), words[2], words[3], words[4])
				fmt.Println(id, outcome(err))
			}()
		case "close":
			fmt.Println(id, outcome(c.Close()))
		case "then":
			holds[id].closes.Store(true)
		case "loop":
			acquire := goLock(c, words[2], words[3], millis(words[4]), millis(words[5]))
			go func() { fmt.Println(id, goLoop(acquire, millis(words[6]), millis(words[7]))) }()
		case "check":
			fmt.Println(id, holds[id].grant.Load().Context().Err() == nil)
		case "leave":
			close(holds[id].leave)
		case "cancel":
			holds[id].cancel()
		}
	}
}

func millis(word string) time.Duration {
	n, err := strconv.Atoi(word)
	if err != nil {
		log.Fatal(err)
	}
	return time.Duration(n) * time.Millisecond
}

func goLock(c *client.Client, kind, name string, ttl, wait time.Duration) acquireFunc {
	options := []client.Option{client.WithTTL(ttl)}
	if wait >= 0 {
		options = append(options, client.WithMaxWait(wait))
	}
	if permits, err := strconv.Atoi(kind); err == nil {
		return c.Semaphore(name, permits, options...).Acquire
	}
	if kind == "read" {
		return c.RWMutex(name, options...).RLock
	}
	return c.Mutex(name, options...).Lock
}

func goLoop(acquire acquireFunc, work, duration time.Duration) string {
	var grants, timeouts int
	for end := time.Now().Add(duration); grants+timeouts == 0 || time.Now().Before(end); {
		g, err := acquire(context.Background())
		if err == nil {
			grants++
			<-time.After(work)
			err = g.Unlock(context.Background())
		}
		if errors.Is(err, client.ErrHeld) {
			timeouts++
		} else if err != nil {
			return outcome(err)
		}
	}
	return fmt.Sprint("looped ", grants, timeouts)
}

func (h *goHold) run(ctx context.Context, id string, acquire acquireFunc) error {
	g, err := acquire(ctx)
	if err != nil {
		return err
	}
	h.grant.Store(g)
	fmt.Println(id, "granted", fmt.Sprint(g.Token(), map[bool]string{true: " ended"}[g.Left() == 0]))
	return g.Do(func(ctx context.Context) error {
		select {
		case <-h.leave:
			return nil
		case <-ctx.Done():
			fmt.Println(id, "signal")
			<-h.leave
			return context.Cause(ctx)
		}
	})
}

func outcome(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, client.ErrLost):
		return "lost"
	case errors.Is(err, client.ErrHeld):
		return "held"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	}
	return fmt.Sprintf("error %q", err)
}
