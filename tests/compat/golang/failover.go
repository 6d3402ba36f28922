package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/go-redsync/redsync/v4"
)

const (
	heldLease = 30 * time.Second
	// renewalRetry follows a renewal that failed.
	renewalRetry = time.Second
)

// runFailover answers the requests of the failover table with redsync's default settings, but for the lease.
func runFailover(library, mode string, addrs []string, tuned bool) error {
	connect := func() (*redsync.Redsync, error) {
		pool, err := poolFinders[library](mode, addrs, tuned)
		return redsync.New(pool.Pool), err
	}
	trying, err := connect()
	if err != nil {
		return err
	}
	serveRequests(func(request, name string) error {
		if request == "hold" {
			return hold(connect, name)
		}
		return trying.NewMutex(name, redsync.WithExpiry(lease)).TryLock()
	})
	return nil
}

// serveRequests calls lock for each request, and prints the result.
func serveRequests(lock func(request, name string) error) {
	for requests := bufio.NewScanner(os.Stdin); requests.Scan(); {
		request, name, _ := strings.Cut(requests.Text(), " ")
		if err := lock(request, name); err != nil {
			fmt.Println("failed", strings.Join(strings.Fields(err.Error()), " "))
		} else {
			fmt.Println("locked")
		}
	}
}

// hold takes a lock through a new client, and renews it until the program ends.
func hold(connect func() (*redsync.Redsync, error), name string) error {
	holding, err := connect()
	if err != nil {
		return err
	}
	mutex := holding.NewMutex(name, redsync.WithExpiry(heldLease))
	if err := mutex.Lock(); err != nil {
		return err
	}
	go func() {
		for pause := heldLease / 3; ; {
			<-time.After(pause)
			pause = renewalRetry
			if renewed, err := mutex.Extend(); renewed {
				pause = heldLease / 3
			} else {
				fmt.Fprintln(os.Stderr, "not renewed:", err)
			}
		}
	}()
	return nil
}
