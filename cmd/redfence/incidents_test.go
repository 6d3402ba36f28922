package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/tidwall/redcon"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
)

// awaitOutput repeats a command until its output matches a regular expression, and returns that output.
func awaitOutput(t *testing.T, line, pattern string) string {
	t.Helper()
	want := regexp.MustCompile(pattern)
	got := retry(func() (string, bool) { got := output(t, strings.Fields(line)...); return got, want.MatchString(got) })
	if !want.MatchString(got) {
		t.Fatalf("%s: no %s in:\n%s", line, pattern, got)
	}
	return got
}

// as sends a command under a client name.
func (l *testNode) as(t *testing.T, name, line string) {
	t.Helper()
	l.do(t, "client setname "+name)
	l.do(t, line)
}

func TestHistory(t *testing.T) {
	l := nodeFor(t)
	l.as(t, "slow", "set job:1 owner-one px 1")
	awaitOutput(t, "history job:1", `expire +job:1\n +holder +slow `)
	l.as(t, "rival", "lock.acquire job:1 owner-two 600000")
	awaitOutput(t, "history job:1", `next +rival .*\n +acquired \S+ after the expiry`)
	l.as(t, "slow", "lock.release job:1 owner-one")
	l.as(t, "janitor", "del job:1")
	awaitOutput(t, "history --prefix job: --since 2d", `(?s)overrun +job:1\n +holder +slow .*LOCK.RELEASE.*next +rival .*delete .*by +janitor `)
	awaitOutput(t, "history --json", `"overlap-ms": \d`)
	awaitOutput(t, "history job:*", `use --prefix job:\n`)
	expect(t, exit.Usage, "history a --prefix b", "either")
	expect(t, exit.Usage, "history --count 0", "1 to 10000")
	expect(t, exit.Usage, "history --since yesterday", "2d")
}

func TestPolledLock(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "set calm alice px 600000")
	l.do(t, "set door alice px 600000")
	for _, name := range []string{"bob", "carol", "bob"} {
		l.as(t, name, "set door "+name+" nx px 600000")
	}
	for _, headline := range []string{"door is held", "door is free"} {
		got := awaitOutput(t, "explain door", `(?s)^`+headline+`.*3 refused attempts.*bob .*carol `)
		if strings.Contains(got, "obody waits") {
			t.Errorf("got:\n%s", got)
		}
		awaitOutput(t, "top --interval 100ms", `REFUSED\ndoor .* 3\ncalm .* 0\n`)
		l.do(t, "del door")
	}
	awaitOutput(t, "explain door --json", `"refusals": 3`)
	awaitOutput(t, "top --interval 100ms --json", `"refusals":3`)

	l.do(t, "acl setuser old on >secret ~* +@all -lock.contention")
	t.Setenv(settings.PasswordVariable, "secret")
	awaitOutput(t, "explain calm --user old", "calm is held")
	awaitOutput(t, "top --interval 100ms --user old", "\ncalm ")
}

func TestExplainedDeadlock(t *testing.T) {
	l := nodeFor(t)
	c := redis.NewClient(&redis.Options{Addr: l.Addr, ReadTimeout: -1, MaxRetries: -1})
	defer func() { _ = c.Close() }()
	session := l.do(t, "session.open 600000")
	if err := c.Do(t.Context(), "lock.acquire", "door", "alice", 0, "session", session).Err(); err != nil {
		t.Fatal(err)
	}
	l.do(t, "lock.acquire gate bob 600000")
	go c.Do(t.Context(), "lock.acquire", "gate", "another", 0, "session", session, "wait", 600000)
	go c.Do(t.Context(), "lock.acquire", "door", "bob", 600000, "wait", 600000)
	awaitOutput(t, "explain door", `deadlock:\n  alice holds door and waits for gate \(matched by session\)\n.* waits for door \(matched by owner\)`)
	awaitOutput(t, "explain gate --json", `(?s)"cycle".*"holds": "gate".*"holds": "door".*"path": \[\]`)
	l.do(t, "lock.cancel door bob")
	awaitOutput(t, "explain door --json", `"deadlock": null`)
}

func TestWatchNamesTheDeleter(t *testing.T) {
	l := nodeFor(t)
	text, lines := runInTerminal(t, 80, 24, "watch"), runInTerminal(t, 80, 24, "watch", "--json")
	text.waitFor("watching")
	lines.waitFor(`"event":"watch"`)
	l.as(t, "billing", "set door an_owner px 600000")
	l.as(t, "janitor", "del door")
	text.waitFor("door  deleted by janitor")
	for _, want := range []string{`"client-name":"billing"`, `"client-name":"janitor"`, `"event":"release","event-time":"2`, `"who":"an owner"`} {
		lines.waitFor(want)
	}
	text.end()
	lines.end()
}

// TestMissingDetails checks explain for a user that may not run LOCK.CONTENTION, and watch for an event whose details the node doesn't know.
func TestMissingDetails(t *testing.T) {
	useFakeServer(t, func(conn redcon.Conn, cmd redcon.Command) {
		switch name := string(cmd.Args[0]); name {
		case "redfence", "lock.info":
			conn.WriteNull()
		case "lock.watch":
			conn.WriteAny([]string{"psubscribe", "__lock@0__:*", "1"})
			conn.WriteAny([]string{"pmessage", "__lock@0__:*", "__lock@0__:door", "5-1 grant 7  an owner"})
		default:
			conn.WriteError("NOPERM this user has no permissions to run the '" + name + "' command")
		}
	})
	awaitOutput(t, "explain door", "door is free")
	r := runInTerminal(t, 80, 24, "watch", "--json")
	r.waitFor(`"event-time":null,"holder":null`)
	r.waitFor(`"who":"an owner"`)
	r.end()
}
