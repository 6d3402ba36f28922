package main

import (
	"fmt"
	"time"

	"github.com/go-redsync/redsync/v4"
)

const renewedLease = 30 * time.Second

// runRenewing is the program of TestMoving, with redsync on go-redis.
func runRenewing(addrs []string) {
	locks, releases := defaultRedsync(addrs), map[string]func() bool{}
	for {
		var request, name string
		if _, err := fmt.Scanln(&request, &name); err != nil {
			return
		}
		start, ok := time.Now(), false
		if request == "release" {
			ok = releases[name]()
		} else if m := locks.NewMutex(name, redsync.WithExpiry(renewedLease)); m.TryLock() == nil {
			releases[name], ok = keepRenewed(m), true
		}
		fmt.Println(ok, start.UnixMilli(), time.Now().UnixMilli())
	}
}

// keepRenewed renews a held lock, and retries a failed renewal after a second. release reports whether the lock was held throughout.
func keepRenewed(m *redsync.Mutex) (release func() bool) {
	stop, kept := make(chan struct{}), make(chan bool, 1)
	go func() {
		defer close(kept)
		for pause := renewedLease / 3; time.Until(m.Until()) > pause; {
			select {
			case <-stop:
				ok, _ := m.Unlock() // the error may be that of one master
				kept <- ok
				return
			case <-time.After(pause):
			}
			pause = time.Second
			if ok, _ := m.Extend(); ok {
				pause = renewedLease / 3
			}
		}
	}()
	return func() bool { close(stop); return <-kept }
}
