package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/internal/testenv"
)

// TestQuitKey checks that q exits a command that refreshes, without Enter, and that the terminal echoes again after q and after Ctrl-C.
func TestQuitKey(t *testing.T) {
	nodeFor(t).do(t, "set door alice px 600000")
	for _, args := range [][]string{{"top"}, {"locks", "--watch"}} {
		for _, byKey := range []bool{true, false} {
			r := runInTerminal(t, 80, 24, append(args, "--interval", "100ms")...)
			r.waitFor("alice")
			r.press("zz")
			if byKey {
				r.press("q")
			} else {
				r.cancel()
			}
			if status := r.wait(); status != exit.OK {
				t.Errorf("%v: exit status %d", args, status)
			}
			r.waitFor("\x1b[?1049l")
			r.press("echoed")
			r.waitFor("echoed")
			if byKey && strings.Contains(r.String(), "zz") {
				t.Errorf("%v echoes keys", args)
			}
		}
	}
}

// TestTimesOfHoldersAndWaiters checks that a row has the time, lease and token of the holder that it names, and the time of the first waiter.
func TestTimesOfHoldersAndWaiters(t *testing.T) {
	testenv.Long(t)
	l := nodeFor(t)
	l.do(t, "lock.acquire pool alice 600000 permits 3")
	l.do(t, "set door alice px 600000")
	waiter := redis.NewClient(&redis.Options{Addr: l.Addr, ReadTimeout: -1, MaxRetries: -1})
	defer func() { _ = waiter.Close() }()
	go waiter.Do(t.Context(), "lock.acquire", "door", "zoe", 60000, "wait", 600000)
	waited := regexp.MustCompile(`zoe, .*, waiting for ([3-9]|\d\d)s\n`)
	if got := retry(func() (string, bool) { got := output(t, "explain", "door"); return got, waited.MatchString(got) }); !waited.MatchString(got) {
		t.Fatalf("explain: %s", got)
	}
	together := waiter.TxPipeline() // both have held the lock equally long, and bob got it first
	together.Do(t.Context(), "lock.acquire", "pool", "bob", 3600000, "permits", 3)
	together.Do(t.Context(), "lock.acquire", "pool", "amy", 36000000, "permits", 3)
	if _, err := together.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.do(t, "lock.release pool alice")
	bob := `(?m)^pool .* bob \+1 +\S+ +[0-2]s +(59m\d\ds|1h00m)`
	for _, c := range []struct{ line, want string }{
		{"locks", bob + fmt.Sprint(" +", l.do(t, "lock.token pool bob"))},
		{"locks", `(?m)^door .* 1 +([3-9]|\d\d)s$`},
		{"locks door --json", `"waited-ms":\d{4}`},
		{"top --interval 100ms", bob},
		{"top --interval 100ms", `(?m)^door +\S+ +1 +([3-9]|\d\d)s +alice`},
	} {
		if got := output(t, strings.Fields(c.line)...); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%s: no %s in:\n%s", c.line, c.want, got)
		}
	}
}

// TestEveryWaiterCounts checks that explain and top count each waiter of one client.
func TestEveryWaiterCounts(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "set door alice px 600000")
	c, err := client.New(l.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	for range 150 {
		go func() { _, _ = c.Mutex("door").Lock(t.Context()) }()
	}
	for line, pattern := range map[string]string{"explain door": "150 clients wait", "top --interval 100ms": `(?m)^door +\S+ +150 `} {
		want := regexp.MustCompile(pattern)
		if got := retry(func() (string, bool) { got := output(t, strings.Fields(line)...); return got, want.MatchString(got) }); !want.MatchString(got) {
			t.Errorf("%s: no %s in:\n%s", line, want, got)
		}
	}
}
