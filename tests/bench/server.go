package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/internal/testenv/redisserver"
)

// startPeer starts a server other than a node, and returns its process id. It ends with t. Its output is shown after a failure.
func startPeer(t *testing.T, name, path string, args ...string) int {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, args...)
	cmd.Stdout, cmd.Stderr = log, log
	// An interrupted command runs no cleanup.
	cmd.SysProcAttr = testenv.ChildAttr()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		log.Close()
		if text, err := os.ReadFile(log.Name()); t.Failed() && err == nil {
			t.Logf("log of %s:\n%s", name, text[max(0, len(text)-4096):])
		}
	})
	return cmd.Process.Pid
}

// startRedis starts n redis-servers that know nothing of one another, and returns
// their addresses. Durable ones fsync before each reply, the others keep nothing.
func startRedis(t *testing.T, path string, n int, durable bool) []string {
	t.Helper()
	var args, addrs []string
	if durable {
		args = redisserver.Durable
	}
	for range n {
		addrs = append(addrs, redisserver.Start(t, path, args...).Addr)
	}
	return addrs
}

// redisClient has a connection a worker, and never repeats by itself: what failed
// is counted.
func redisClient(addr string, workers int) *redis.Client {
	return redis.NewClient(redisOptions(addr, workers))
}

func redisOptions(addr string, workers int) *redis.Options {
	return &redis.Options{
		Addr: addr, MaxRetries: -1, PoolSize: workers + 8, ContextTimeoutEnabled: true,
		DialTimeout: ioWait, ReadTimeout: ioWait, WriteTimeout: ioWait, PoolTimeout: 2 * ioWait,
	}
}
