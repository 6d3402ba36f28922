package migrate

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/server/redfencetest"
)

func startRedis(t *testing.T, args ...string) string {
	return redisserver.Start(t, redisserver.Reference(t), args...).Addr
}

// startNewer starts the server that a variable of the Makefile names.
func startNewer(t *testing.T, variable string) string {
	if os.Getenv(variable) == "" {
		testenv.Missing(t, variable)
	}
	return redisserver.Start(t, os.Getenv(variable)).Addr
}

func startNode(t *testing.T) *redfencetest.Node { return redfencetest.Start(t, 1).Nodes[0] }

// open returns a client that stays connected. addr is a URL without its scheme.
func open(t *testing.T, addr string) *redis.Client {
	t.Helper()
	o, err := redis.ParseURL("redis://" + addr + "?pool_size=1&read_timeout=1m")
	if err != nil {
		t.Fatal(err)
	}
	c := redis.NewClient(o)
	t.Cleanup(func() { c.Close() })
	if err := c.Ping(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	return c
}

// send runs commands, which have spaces between their words, on a connection of their own. It returns the last reply.
func send(t *testing.T, addr string, commands ...string) (last any) {
	t.Helper()
	c := open(t, addr)
	defer c.Close()
	for _, line := range commands {
		var args []any
		for word := range strings.SplitSeq(line, " ") {
			args = append(args, word)
		}
		var err error
		last, err = c.Do(t.Context(), args...).Result()
		if err != nil && err != redis.Nil {
			t.Fatalf("%.100s: %v", line, err)
		}
	}
	return last
}

func expectReply(t *testing.T, addr, command, want string) {
	t.Helper()
	if got := fmt.Sprint(send(t, addr, command)); got != want {
		t.Errorf("%q: got %.200q, want %.200q", command, got, want)
	}
}

// invocation is a run of the command. It calls the functions of before when the pass with that title begins.
type invocation struct {
	from, to, flags string
	before          map[string]func(interrupt func())

	interrupt func()
	output    string
}

func (v *invocation) Write(b []byte) (int, error) {
	v.output += string(b)
	if f := v.before[strings.TrimSpace(string(b))]; f != nil {
		f(v.interrupt)
	}
	return len(b), nil
}

func (v invocation) succeeds(t *testing.T, parts ...string) { t.Helper(); v.expect(t, true, parts) }
func (v invocation) fails(t *testing.T, parts ...string)    { t.Helper(); v.expect(t, false, parts) }

// expect checks that the output has the parts, and lacks those that begin with "!".
func (v invocation) expect(t *testing.T, success bool, parts []string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cmd := New()
	v.interrupt, cmd.SilenceUsage = cancel, true
	cmd.SetArgs(append([]string{"--from", v.from, "--to", v.to}, strings.Fields(v.flags)...))
	cmd.SetOut(&v)
	cmd.SetErr(&v)
	if err := cmd.ExecuteContext(ctx); (err == nil) != success {
		t.Fatalf("unexpected result:\n%s", v.output)
	}
	for _, part := range parts {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(v.output, text) == absent {
			t.Errorf("want %q in:\n%s", part, v.output)
		}
	}
	if strings.Contains(v.output, "hunter") {
		t.Errorf("the output has a password:\n%s", v.output)
	}
}
