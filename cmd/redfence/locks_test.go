package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/cmd/redfence/internal/cli"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/tests/freeport"
)

// testNode is a connection to the node of a test.
type testNode struct {
	operator.Conn
	cluster *redfencetest.Cluster
}

// nodeFor starts a node, and makes the commands of a test connect to it.
func nodeFor(t *testing.T) *testNode {
	t.Helper()
	l := &testNode{cluster: redfencetest.Start(t, 1)}
	l.Addr = l.cluster.Addr()
	t.Setenv(settings.AddrVariable, l.Addr)
	t.Cleanup(l.Close)
	return l
}

// do sends a command as it is typed, with _ for a blank within a word.
func (l *testNode) do(t *testing.T, line string) any {
	t.Helper()
	var args []any
	for word := range strings.FieldsSeq(line) {
		args = append(args, strings.ReplaceAll(word, "_", " "))
	}
	v, err := l.Do(t.Context(), args...)
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return v
}

// output runs a command of redfence that must succeed.
func output(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if status := cli.Run(context.Background(), version, args, strings.NewReader(""), &stdout, &stderr); status != exit.OK {
		t.Fatalf("%v: status %d: %s", args, status, stderr.String())
	}
	return stdout.String()
}

// TestLocksRefresh checks that a list in a terminal shows what changes in the same place, fits it, and gives the terminal back.
func TestLocksRefresh(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "eval for_i=1,300_do_redis.call('set','order:'..i,'worker','px',600000)_end 0")
	r := runInTerminal(t, 60, 12, "locks", "--watch", "--interval", "100ms")
	r.waitFor("300 locks")
	r.waitFor("and 292 more")
	l.do(t, "set a-first-one alice px 600000")
	r.waitFor("a-first-one")
	if status := r.end(); status != exit.OK {
		t.Errorf("status %d after Ctrl-C", status)
	}
	r.waitFor("\x1b[?1049l")
	frames := strings.Split(r.String(), "\x1b[H")
	for line := range strings.SplitSeq(frames[1], "\r\n") {
		if text := strings.ReplaceAll(strings.ReplaceAll(line, "\x1b[K", ""), "\x1b[J", ""); len([]rune(text)) > 60 {
			t.Errorf("%d characters in a line: %q", len([]rune(text)), text)
		}
	}
}

// TestNamesLikePatterns checks that a lock is found by its name if that has the characters of a pattern, and is listed once.
func TestNamesLikePatterns(t *testing.T) {
	l := nodeFor(t)
	for _, line := range []string{"set order[7] alice px 60000", "set order7 bob px 60000", `set back\slash carol px 60000`, "set a*b dave px 60000"} {
		l.do(t, line)
	}
	for pattern, want := range map[string]int{"order[7]": 2, `back\slash`: 1, "a*b": 1, "*": 4} {
		if got := output(t, "locks", pattern, "--json"); strings.Count(got, `"name"`) != want {
			t.Errorf("%s: want %d locks, got %s", pattern, want, got)
		}
	}
}

// TestUserWithoutPassword checks that --user without a password logs in as that user, and not as the default one.
func TestUserWithoutPassword(t *testing.T) {
	l := nodeFor(t)
	for _, line := range []string{
		"set door alice px 60000", "set order:1 bob px 60000", "acl setuser open on nopass ~order:* +@all", "acl setuser closed on >secret ~order:* +@all",
	} {
		l.do(t, line)
	}
	if got := output(t, "locks", "--user", "open"); strings.Contains(got, "door") || !strings.Contains(got, "order:1") {
		t.Errorf("a user who may read order:* gets:\n%s", got)
	}
	output(t, "locks", "--user", "open", "--db", "1")
	for _, args := range [][]string{{"locks", "--user", "closed"}, {"run", "order:2", "--user", "closed", "--", "echo", "ran"}} {
		var stdout, stderr bytes.Buffer
		if status := cli.Run(t.Context(), version, args, strings.NewReader(""), &stdout, &stderr); status != exit.Failed || !strings.Contains(stderr.String(), "WRONGPASS") {
			t.Errorf("%s without the password: status %d, %s%s", args[0], status, stdout.String(), stderr.String())
		}
	}
}

// TestLocksOfSeveralPages checks that a list has each lock once, however many pages it takes.
func TestLocksOfSeveralPages(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "eval for_i=1,2500_do_redis.call('set','order:'..i,'worker-'..i,'px',600000)_end 0")
	lines := strings.Split(strings.TrimSpace(output(t, "locks", "order:*")), "\n")
	names := map[string]bool{}
	for _, line := range lines[1:] {
		names[strings.Fields(line)[0]] = true
	}
	if len(lines) != 2501 || len(names) != 2500 {
		t.Errorf("%d lines with %d names", len(lines), len(names))
	}
	if got := output(t, "locks", "--holder", "worker-77", "--json"); strings.Count(got, `"name"`) != 11 {
		t.Errorf("locks of worker-77 and worker-770 to 779: %s", got)
	}
}

// TestLocksDuringDelay checks that a lock without a holder stays in the list until its delay is over.
func TestLocksDuringDelay(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "lock.acquire late a 1000 delay 60000")
	retryOutput(t, "delayed", "explain", "late", "--json")
	for _, pattern := range []string{"late", "l*"} {
		if got := output(t, "locks", pattern); !strings.Contains(got, "late  delay") {
			t.Errorf("locks %s: %q", pattern, got)
		}
	}
}

// TestNamesInATerminal checks that names which would move the cursor don't reach a terminal, in no command and no format.
func TestNamesInATerminal(t *testing.T) {
	l := nodeFor(t)
	evil := "\x1b]0;title\x07\x1b[2J\u009b1m\r\n"
	for _, name := range []string{evil, "\xff"} {
		if _, err := l.Do(t.Context(), "lock.acquire", name, evil, 60000, "note", evil); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{
		{"locks"}, {"locks", "--json"}, {"explain", evil}, {"explain", evil, "--json"}, {"top", "--interval", "100ms", "--count", "1"}, {"top", "--interval", "100ms", "--json"},
	} {
		got := output(t, args...)
		if strings.IndexFunc(got, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }) >= 0 {
			t.Errorf("%q: control characters in %q", args, got)
		}
		if !strings.Contains(got, `\x1b]0;title`) && !strings.Contains(got, `\u001b]0;title`) {
			t.Errorf("%q: the name is not in %s", args, got)
		}
	}
	if got := output(t, "locks", "--json"); !strings.Contains(got, `"name-base64":"/w=="`) {
		t.Errorf("the bytes of a name that is no UTF-8 are not in %s", got)
	}
}

// TestTopNamesUsers checks that top shows a user's memory and quota to an operator, and works without them for a team.
func TestTopNamesUsers(t *testing.T) {
	c := nodeFor(t).cluster
	admin, team := redis.NewClient(&redis.Options{Addr: c.Addr()}), redis.NewClient(&redis.Options{Addr: c.Addr(), Username: "team", Password: "pw"})
	defer func() { _ = admin.Close() }()
	defer func() { _ = team.Close() }()
	if err := errors.Join(
		admin.Do(t.Context(), "acl", "setuser", "team", "on", ">pw", "~*", "+@lock", "+redfence|status", "maxmemory=1mb", "maxclients=10").Err(),
		team.Set(t.Context(), "k", strings.Repeat("x", 900_000), 0).Err(),
	); err != nil {
		t.Fatal(err)
	}
	if got := output(t, "top", "--interval", "100ms"); !regexp.MustCompile(`(?m)^team .* 86% of 1mb +1 +10% of 10$`).MatchString(got) {
		t.Errorf("top: %s", got)
	}
	if got := output(t, "top", "--interval", "100ms", "--json"); !strings.Contains(got, `"memory_bytes":900201`) {
		t.Errorf("top --json: %s", got)
	}
	t.Setenv("REDFENCE_USER", "team")
	t.Setenv("REDFENCE_PASSWORD", "pw")
	if got := output(t, "top", "--interval", "100ms", "--count", "3"); strings.Contains(got, "QUOTA") {
		t.Errorf("top of a team: %s", got)
	}
	if log, err := admin.ACLLog(t.Context(), 1).Result(); err != nil || len(log) != 1 || log[0].Object != "redfence|usage" || log[0].Count != 1 {
		t.Errorf("top must be refused once: %+v, %v", log, err)
	}
}

// TestTopShowsTheMemoryLimit checks that top shows the total memory and the leader's limit, also when it asks a follower with another one.
func TestTopShowsTheMemoryLimit(t *testing.T) {
	limits := map[string]int64{"n1": 1 << 20, "n2": 2 << 20}
	c := redfencetest.Start(t, 2, func(cfg *node.Config) { cfg.MaxMemory = limits[cfg.NodeID] })
	leader := &testNode{}
	leader.Addr = c.Nodes[0].Addr
	t.Cleanup(leader.Close)
	if c.Leader() != c.Nodes[0] {
		leader.do(t, "redfence transfer n1")
	}
	leader.do(t, "setrange k 1000000 x")
	top := []string{"top", "--interval", "100ms", "--addr", c.Nodes[1].Addr}
	for want, args := range map[string][]string{
		"\nmemory 1.0 MB, 95% of --maxmemory 1mb\n": top, `"maxmemory":1048576,"memory_bytes":1000`: append(top, "--json"),
	} {
		if got := retryOutput(t, want, args...); !strings.Contains(got, want) {
			t.Errorf("want %q: %s", want, got)
		}
	}
}

// TestTopWithTheManualsRule checks that the rule in docs/cli.md is enough for all that top shows.
func TestTopWithTheManualsRule(t *testing.T) {
	page, err := os.ReadFile("../../docs/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	l := nodeFor(t)
	l.do(t, strings.ReplaceAll(regexp.MustCompile(`ACL SETUSER monitor .*`).FindString(string(page)), "'", ""))
	l.do(t, "acl log reset")
	l.do(t, "lock.acquire door me 60000")
	t.Setenv("REDFENCE_USER", "monitor")
	t.Setenv("REDFENCE_PASSWORD", "secret")
	if got := output(t, "top", "--interval", "100ms"); !strings.Contains(got, "QUOTA") || !strings.Contains(got, "door") {
		t.Errorf("top: %s", got)
	}
	if log := l.do(t, "acl log").([]any); len(log) > 0 {
		t.Errorf("commands were refused: %v", log)
	}
}

// TestExplanations checks the first sentence about each kind of name.
func TestExplanations(t *testing.T) {
	l := nodeFor(t)
	for _, line := range []string{
		"set door alice px 60000", "set value text", "rpush list a", "hset hash a 1", "hset redisson id:1 1", "pexpire redisson 60000",
		"lock.acquire half a 60000 permits 2", "lock.acquire full a 60000 permits 1", "lock.acquire read a 60000 shared", "lock.acquire read b 60000 shared",
		"lock.acquire again a 60000 hold x", "lock.acquire again a 60000 hold y", "lock.acquire brief a 60000 ephemeral", "lock.acquire late a 2000 delay 60000",
		"sadd readers a", "pexpire readers 60000", "client setname worker", "set named text",
	} {
		l.do(t, line)
	}
	for name, want := range map[string][]string{
		"none":     {"none is free."},
		"door":     {"door is held by alice.", "redfence break --token "},
		"value":    {"value has the value text without a lease", "only when somebody releases or deletes it"},
		"named":    {"named has the value text without a lease", "\n  owner  text\n"},
		"list":     {"list is a list. It may be ordinary data", "LREM list 1 ELEMENT"},
		"hash":     {"hash is a hash. It may be ordinary data, or a lock", "HKEYS hash", "HDEL hash FIELD"},
		"redisson": {"redisson is held: it is a hash", "it is free at"},
		"readers":  {"readers is held: it is a set"},
		"half":     {"1 of 2 permits are taken, 1 free"},
		"full":     {"1 of 1 permits are taken."},
		"read":     {"read is read-locked by 2 clients", "  a\n", "  b\n"},
		"again":    {"again is held by a.", "2: it is re-entrant"},
		"brief":    {"brief is held by a.", "when the connection that took it closes"},
		"late":     {"Nobody holds late, and it can't be acquired for another", "redfence break late"},
	} {
		got := retryOutput(t, want[0], "explain", name)
		for _, part := range want {
			if !strings.Contains(got, part) {
				t.Errorf("%s: no %q in:\n%s", name, part, got)
			}
		}
	}
}

// retryOutput runs a command until its output has a text, or for as long as retry tries.
func retryOutput(t *testing.T, want string, args ...string) string {
	t.Helper()
	return retry(func() (string, bool) { got := output(t, args...); return got, strings.Contains(got, want) })
}

// TestExplainedQueue checks that waiters are named in the order in which they get the lock.
func TestExplainedQueue(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "set door alice px 60000")
	for _, who := range []string{"zoe", "bob"} {
		client := redis.NewClient(&redis.Options{Addr: l.Addr, ReadTimeout: -1, MaxRetries: -1})
		defer client.Close()
		go client.Do(t.Context(), "lock.acquire", "door", who, 60000, "wait", 60000)
		retryOutput(t, who, "explain", "door")
	}
	if got := output(t, "explain", "door"); !strings.Contains(got, "2 clients wait, in this order:\n  1. zoe, from 127") || !strings.Contains(got, "\n  2. bob, from 127") {
		t.Errorf("got:\n%s", got)
	}
}

// TestTopRefreshes checks that top shows new locks in the same place, and that a cluster which is gone is no end.
func TestTopRefreshes(t *testing.T) {
	l := nodeFor(t)
	r := runInTerminal(t, 80, 10, "top", "--interval", "100ms")
	r.waitFor("leader n1, 1 of 1 nodes up")
	l.do(t, "set door alice px 60000")
	r.waitFor("door ")
	l.cluster.StopLeader()
	r.waitFor("Retrying; press q or Ctrl-C to exit.")
	if status := r.end(); status != exit.OK {
		t.Errorf("status %d after Ctrl-C", status)
	}
}

// TestProgress checks that a terminal shows that a command waits, and that nothing of it is left behind its other lines.
func TestProgress(t *testing.T) {
	testenv.Long(t)
	nodeFor(t)
	r := runInTerminal(t, 80, 24, "cluster", "add", "n2", freeport.Addrs(t, 1)[0], "--wait", "3s")
	r.waitFor("waiting for n2 to join")
	r.waitFor("\r\x1b[Kwaiting for n2, ")
	r.waitFor("\r\x1b[Kredfence: n2 has not joined within 3s")
}
