package redfencetest_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
)

// send sends a command as it is typed, and returns its reply as text.
func send(t *testing.T, opt redis.Options, line string) string {
	t.Helper()
	rdb := redis.NewClient(&opt)
	defer func() { _ = rdb.Close() }()
	var args []any
	for word := range strings.FieldsSeq(line) {
		args = append(args, word)
	}
	v, err := rdb.Do(t.Context(), args...).Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		t.Fatalf("%s: %v", line, err)
	}
	return fmt.Sprint(v)
}

func TestLocksSurviveStopsAndRestarts(t *testing.T) {
	t.Parallel()
	c := redfencetest.Start(t, 3)
	send(t, redis.Options{Addr: c.Addr()}, "set door alice px 600000")
	for range 3 {
		before, stopped := c.Addr(), c.StopLeader()
		if c.Leader() == stopped || before == stopped.Addr {
			t.Fatalf("%s still leads, or Addr was its address", stopped.ID)
		}
		addr := stopped.Addr
		stopped.Restart()
		if got := send(t, redis.Options{Addr: addr}, "get door"); got != "alice" {
			t.Errorf("%s has %s after its restart", stopped.ID, got)
		}
	}
	for _, n := range c.Nodes {
		n.Stop()
	}
	for _, n := range c.Nodes {
		n.Restart()
	}
	if got := send(t, redis.Options{Addr: c.Addr()}, "get door"); got != "alice" {
		t.Errorf("the cluster has %s after a restart of all nodes", got)
	}
}

// TestExpireLease expires each kind of lock, on a cluster that requires a password.
func TestExpireLease(t *testing.T) {
	t.Parallel()
	c := redfencetest.Start(t, 1, func(cfg *node.Config) { cfg.Password = "secret" })
	shared := redis.Options{Addr: c.Addr(), Password: "secret"}
	session := send(t, shared, "session.open 600000")
	send(t, shared, "lock.acquire other a 0 session "+session)
	for _, lines := range []string{
		"set door a px 600000", "hset door a 1; pexpire door 600000", "lock.acquire door a 600000 reentrant",
		"lock.acquire door a 600000 shared; lock.acquire door b 600000 shared", "lock.acquire door a 600000 permits 2 reentrant",
		"lock.acquire door a 0 session " + session, "lock.acquire door a 0 shared session " + session,
	} {
		for line := range strings.SplitSeq(lines, ";") {
			send(t, shared, line)
		}
		if !c.ExpireLease("door") || send(t, shared, "exists door") != "0" {
			t.Fatalf("%s: the lock is %s", lines, send(t, shared, "lock.info door"))
		}
	}
	for _, seat := range c.Seats() {
		send(t, redis.Options{Addr: seat, Password: "secret", DB: 5}, "set door a nx px 600000")
	}
	if !c.ExpireLease("door") || c.ExpireLease("door") {
		t.Error("want the votes of the seats to expire once")
	}
	send(t, shared, "lock.acquire door a 600000 delay 60000")
	c.ExpireLease("door")
	if !strings.Contains(send(t, shared, "lock.info door"), "mode:delay") {
		t.Errorf("no delay after the expiry: %s", send(t, shared, "lock.info door"))
	}
	send(t, shared, "rpush list a")
	if c.ExpireLease("list") || send(t, shared, "exists list") != "1" {
		t.Error("a key without a lease has expired")
	}
	if got := send(t, shared, "get other"); got != "a" {
		t.Errorf("another lock of the session is %s", got)
	}
}

func TestExpireLeaseLeavesTheNextHolder(t *testing.T) {
	t.Parallel()
	c := redfencetest.Start(t, 1)
	rdb := redis.NewClient(&redis.Options{Addr: c.Addr(), ReadTimeout: time.Minute})
	defer func() { _ = rdb.Close() }()
	send(t, redis.Options{Addr: c.Addr()}, "set door alice px 600000")
	granted := make(chan error, 1)
	go func() { granted <- rdb.Do(t.Context(), "lock.acquire", "door", "bob", 600000, "wait", 60000).Err() }()
	for !strings.Contains(send(t, redis.Options{Addr: c.Addr()}, "lock.info door"), "waiting:1") && len(granted) == 0 {
		runtime.Gosched()
	}
	c.ExpireLease("door")
	if err := <-granted; err != nil || send(t, redis.Options{Addr: c.Addr()}, "get door") != "bob" {
		t.Errorf("the waiter doesn't hold the lock: %v", err)
	}
}

// TestAddressesWithTLS checks that a client can dial the addresses as they are.
func TestAddressesWithTLS(t *testing.T) {
	t.Parallel()
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("n1", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	config, err := secure.Outgoing(files)
	if err != nil {
		t.Fatal(err)
	}
	c := redfencetest.Start(t, 1, func(cfg *node.Config) {
		cfg.TLS, cfg.Listen, cfg.Seats = files, []string{"tls://127.0.0.1:0"}, []string{"tls://127.0.0.1:0"}
	})
	c.Nodes[0].Restart()
	for _, addr := range append(c.Seats(), c.Addr()) {
		if got := send(t, redis.Options{Addr: addr, TLSConfig: config}, "ping"); got != "PONG" {
			t.Errorf("%s: %s", addr, got)
		}
	}
}
