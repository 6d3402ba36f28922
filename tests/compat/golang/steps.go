package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"
)

var steps = map[string]func(locker, context.Context) (bool, error){
	"acquire": locker.tryLock, "extend": locker.extend, "release": locker.unlock,
	"wait": func(l locker, ctx context.Context) (bool, error) {
		err := l.lock(ctx)
		return err == nil, err
	},
}

// runSteps acquires, extends and releases one lock on request, and prints the result and the times of each call.
func runSteps(library string, addrs []string, name string) error {
	newLocker, err := open(library, addrs, nil)
	if err != nil {
		return err
	}
	var l locker
	for requests := bufio.NewScanner(os.Stdin); requests.Scan(); {
		var request, suffix string
		var ms int64
		if n, _ := fmt.Sscan(requests.Text(), &request, &ms, &suffix); n > 1 {
			l = newLocker(name+suffix, time.Duration(ms)*time.Millisecond)
		}
		start := time.Now()
		ok, err := steps[request](l, context.Background())
		note := ""
		if err != nil {
			note = strings.Join(strings.Fields(err.Error()), " ")
		}
		fmt.Println(ok, start.UnixMilli(), time.Now().UnixMilli(), note)
	}
	return nil
}
