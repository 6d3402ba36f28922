package process_test

import (
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestProxyMemory logs a proxy's RSS when idle, and with 1,000 and 10,000 connections that have each sent a write. It must grow no faster
// than they do.
func TestProxyMemory(t *testing.T) {
	var files syscall.Rlimit
	check(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files))
	const few = 1000
	many := int(min(10_000, (files.Cur-300)/2)) // the proxy needs two files for each client
	c := process.Start(t, 1, "--maxclients=11000")
	n, p := c.Nodes[0], c.StartProxy(c.Nodes[0])
	idle := p.Resident()
	if idle == 0 || many < 5*few {
		t.Skip("NOT RUN: needs Linux, and ulimit -n 10300")
	}
	t.Logf("idle: RSS %.1f MiB", float64(idle)/(1<<20))
	open := 0
	perConnection := func(count int) int64 {
		connectMany(t, p.Client, count-open)
		open = count
		rss := p.Resident()
		each := (rss - idle) / int64(count)
		t.Logf("%d connections: RSS %.1f MiB, %.1f KiB more for each; the node has %d MiB", count, float64(rss)/(1<<20), float64(each)/(1<<10),
			n.Resident()>>20)
		return each
	}
	// The margin is for the garbage collector, which may or may not have run.
	if first, second := perConnection(few), perConnection(many); second > first*3/2 || second > 64<<10 {
		t.Errorf("a connection takes %d bytes among %d, and %d among %d", first, few, second, many)
	}
	if clients := counter(t, p, "redfence_proxy_clients"); clients != many {
		t.Errorf("%d connections are open, want %d", clients, many)
	}
}

// connectMany opens connections that each send one write, and stay open until the test ends.
func connectMany(t *testing.T, addr string, count int) {
	const concurrent = 50
	var dialers sync.WaitGroup
	for first := range concurrent {
		dialers.Go(func() {
			for i := first; i < count; i += concurrent {
				conn, err := net.Dial("tcp", addr)
				if err != nil {
					t.Error(err)
					return
				}
				t.Cleanup(func() { conn.Close() })
				conn.SetDeadline(time.Now().Add(process.Wait))
				fmt.Fprint(conn, "SET key value\r\n")
				got := make([]byte, len("+OK\r\n"))
				if _, err := io.ReadFull(conn, got); string(got) != "+OK\r\n" {
					t.Errorf("SET: %q, %v", got, err)
					return
				}
			}
		})
	}
	dialers.Wait()
}
