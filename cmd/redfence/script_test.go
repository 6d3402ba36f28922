package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/redfence/redfence/cmd/redfence/internal/cli"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/supervisor"
	"github.com/redfence/redfence/tests/freeport"
)

func TestMain(m *testing.M) {
	supervisor.Main() // testscript finds main by the name of the process, which a helper lacks
	testscript.Main(m, map[string]func(){"redfence": main})
}

// TestScripts runs testdata/script: sessions with the real binary. $SHARED,
// $SEAT1 to $SEAT3, $RAFT, $HTTP and $SPARE are free addresses.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script",
		Setup: func(env *testscript.Env) error {
			names := []string{"SHARED", "SEAT1", "SEAT2", "SEAT3", "RAFT", "HTTP", "SPARE"}
			addrs, err := freeport.Take(len(names))
			if err != nil {
				return err
			}
			for i, name := range names {
				env.Setenv(name, addrs[i])
			}
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"redis": redisCmd, "get": getCmd, "higher": higherCmd, "sigterm": sigtermCmd, "askfor": askForCmd, "logged": loggedCmd,
			"rewrite": rewriteCmd, "servebackup": serveBackupCmd, "shorten": shortenCmd,
		},
	})
}

// shortenCmd removes the last five bytes of a file: shorten FILE.
func shortenCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: shorten file")
	}
	ts.Check(os.Truncate(ts.MkAbs(args[0]), int64(len(ts.ReadFile(args[0]))-5)))
}

// loggedCmd waits until a file contains a text: logged FILE TEXT.
func loggedCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: logged file text")
	}
	log := retry(func() (string, bool) {
		text, _ := os.ReadFile(ts.MkAbs(args[0]))
		return string(text), bytes.Contains(text, []byte(args[1]))
	})
	if !strings.Contains(log, args[1]) {
		ts.Fatalf("no %q in %s", args[1], log)
	}
}

// redisCmd runs one command on a node and compares what redis-cli would show:
// redis ADDRESS WANT COMMAND ARGUMENT... It waits until the node is reached and
// has loaded.
func redisCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: redis address want command [arg ...]")
	}
	got := retry(func() (string, bool) {
		text := ask(ts, args[0], args[2:])
		return text, !strings.HasPrefix(text, "dial") && !strings.HasPrefix(text, "LOADING") && !strings.HasPrefix(text, "CLUSTERDOWN")
	})
	if want := args[1]; want != got && want != "any" {
		ts.Fatalf("%v: got %q, want %q", args[2:], got, want)
	}
	fmt.Fprintln(ts.Stdout(), got)
}

func ask(ts *testscript.TestScript, addr string, args []string) string {
	operator.MuteRedis()
	client := redis.NewClient(&redis.Options{
		Addr: addr, Password: ts.Getenv("CLIENT_PASSWORD"), MaxRetries: -1, DialerRetries: 1, ReadTimeout: operator.Timeout, DisableIdentity: true,
	})
	defer client.Close()
	words := make([]any, len(args))
	for i, a := range args {
		words[i] = a
	}
	v, err := client.Do(context.Background(), words...).Result()
	switch {
	case err == redis.Nil:
		return "(nil)"
	case err != nil:
		return err.Error()
	}
	return fmt.Sprint(v)
}

// getCmd compares the status and the body of a GET: get URL STATUS PART.
func getCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: get url status part")
	}
	got := retry(func() (string, bool) {
		res, err := http.Get(args[0])
		if err != nil {
			return err.Error(), false
		}
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		ts.Check(err)
		text := strconv.Itoa(res.StatusCode) + " " + string(body)
		return text, strings.HasPrefix(text, args[1]) && strings.Contains(text, args[2])
	})
	if !strings.HasPrefix(got, args[1]) || !strings.Contains(got, args[2]) {
		ts.Fatalf("%s: got %s", args[0], got)
	}
}

// higherCmd compares two files with a number each: higher A B wants A > B.
func higherCmd(ts *testscript.TestScript, neg bool, args []string) {
	var n [2]int64
	for i := range n {
		var err error
		n[i], err = strconv.ParseInt(strings.TrimSpace(ts.ReadFile(args[i])), 10, 64)
		ts.Check(err)
	}
	if (n[0] > n[1]) == neg {
		ts.Fatalf("%d and %d", n[0], n[1])
	}
}

// askForCmd asks the holder of a lock for it until nobody holds it: askfor ADDRESS NAME. The holder may not listen yet.
func askForCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: askfor address name")
	}
	got := retry(func() (string, bool) {
		text := ask(ts, args[0], []string{"LOCK.ASK", args[1]})
		return text, text == "0"
	})
	if got != "0" {
		ts.Fatalf("%s is still held: %s", args[1], got)
	}
}

// sigtermCmd tells all background processes to end, with "sigterm clients" all but the nodes.
func sigtermCmd(ts *testscript.TestScript, _ bool, args []string) {
	for _, cmd := range ts.BackgroundCmds() {
		if len(args) == 0 || cmd.Args[1] != "serve" {
			ts.Check(cmd.Process.Signal(syscall.SIGTERM))
		}
	}
}

// retry asks until it is done or ten seconds have passed, and returns what it got last.
func retry(ask func() (string, bool)) string {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(10 * time.Second); ; <-tick.C {
		if text, done := ask(); done || time.Now().After(deadline) {
			return text
		}
	}
}

// TestUsage: what is wrong with the arguments is said on standard error, with
// exit status 2, and nothing is started.
func TestUsage(t *testing.T) {
	for _, args := range [][]string{
		{"serv"}, {"serve", "extra"}, {"serve", "--no-such-flag"}, {"serve", "--maxclients", "many"}, {"serve", "--log-level", "loud"},
		{"serve", "--config", "no-such-file"}, {"status", "extra"}, {"status", "--addr", "6379"}, {"status", "--addr", "x:y"}, {"status", "--addr", "h:0"}, {"status", "--addr", "unix:"}, {"version", "extra"},
		{"run"}, {"run", "x"}, {"run", "x", "true"}, {"run", "--", "true"}, {"run", "x", "--"}, {"run", "x", "y", "--", "true"}, {"run", "x", "--ttl", "1ms", "--", "true"},
		{"run", "x", "--grace", "20s", "--", "true"}, {"run", "x", "--shared", "--permits", "2", "--", "true"}, {"run", "x", "--permits", "-1", "--", "true"},
		{"run", "x", "-E", "256", "--", "true"}, {"run", "x", "--on-ask", "SIGNAL", "--", "true"}, {"run", "x", "--addr", "h:1,h:0", "--", "true"},
		{"run", "x", "--ttl", "1s1us", "--", "true"}, {"run", "x", "--note", strings.Repeat("n", 257), "--", "true"},
		{"run", "x", "--grace", "2500000h", "--", "true"}, {"proxy", "extra"}, {"proxy", "--addr", "h:0"}, {"proxy", "--config", "no-such-file"},
	} {
		var stdout, stderr bytes.Buffer
		if code := cli.Run(context.Background(), version, args, strings.NewReader(""), &stdout, &stderr); code != exit.Usage {
			t.Errorf("%v: exit status %d, want %d", args, code, exit.Usage)
		}
		if stdout.Len() > 0 || !strings.HasPrefix(stderr.String(), "redfence: ") {
			t.Errorf("%v: stdout %q, stderr %q", args, stdout.String(), stderr.String())
		}
	}
	if _, err := os.Stat("redfence-data"); err == nil {
		t.Error("a command that was refused left data behind")
	}
}
