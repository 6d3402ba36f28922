package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"time"
)

// runSteps acquires, extends and releases one lock on request, and prints the result and the times of each call.
func runSteps(library string, addrs []string, name string) error {
	newLocker, err := open(library, addrs, nil)
	if err != nil {
		return err
	}
	var l locker
	for requests := bufio.NewScanner(os.Stdin); requests.Scan(); {
		call := locker.unlock
		var ms int64
		var suffix string
		if n, _ := fmt.Sscanf(requests.Text(), "acquire %d %s", &ms, &suffix); n > 0 {
			l, call = newLocker(name+suffix, time.Duration(ms)*time.Millisecond), locker.tryLock
		} else if requests.Text() == "extend" {
			call = locker.extend
		}
		start := time.Now()
		ok, err := call(l, context.Background())
		fmt.Println(ok, start.UnixMilli(), time.Now().UnixMilli())
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	return nil
}
