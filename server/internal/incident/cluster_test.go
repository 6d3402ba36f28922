package incident_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/redfencetest"
)

// login returns a function that sends a command as a user, and returns the reply or the error as text.
func login(t *testing.T, addr, user string) func(line string) string {
	c := redis.NewClient(&redis.Options{Addr: addr, Username: user, Password: "pw", Protocol: 2, ReadTimeout: -1})
	t.Cleanup(func() { _ = c.Close() })
	return func(line string) string {
		var args []any
		for word := range strings.FieldsSeq(line) {
			args = append(args, word)
		}
		return fmt.Sprint(c.Do(t.Context(), args...).Result())
	}
}

func TestCommands(t *testing.T) {
	cluster := redfencetest.Start(t, 3)
	admin, team := login(t, cluster.Addr(), "default"), login(t, cluster.Addr(), "team")
	admin("acl setuser team on >pw ~team:* +@lock")
	team("set team:1 secret px 600000")
	admin("set other:1 secret px 600000")
	admin("setnx team:1 x")
	admin("setnx other:1 x")
	admin("del team:1")
	admin("lock.break other:1")
	admin("acl setuser other on >pw ~other:* +@all")
	admin("set team:2 x")
	login(t, cluster.Addr(), "other")("flushdb")
	for line, want := range map[string]string{
		"lock.history":                           "event delete",
		"lock.history prefix t count 1":          "nodes 3 members 3",
		"lock.history since 9223372036854775807": "name team:1",
		"lock.history prefix other":              "by <nil>",
		"lock.contention":                        "name team:1 refusals 1",
		"lock.history name other:1":              "NOPERM",
		"lock.contention name other:1":           "NOPERM",
		"lock.history team:1":                    "syntax error",
		"lock.history name a prefix b":           "syntax error",
		"lock.contention since 5":                "syntax error",
		"lock.history count 10001":               "between 1 and 10000",
		"lock.history since 0":                   "positive",

		"lock.history name " + strings.Repeat("n", 4097): "longer than 4096 bytes",
	} {
		if got := team(line); !strings.Contains(got, want) || strings.Contains(got, "other") || strings.Contains(got, "secret") {
			t.Errorf("%.50s: got %s, want %s", line, got, want)
		}
	}
	for _, n := range cluster.Nodes {
		n.Restart()
	}
	last := cluster.Nodes[0]
	admin = login(t, last.Addr, "default")
	admin("lock.contention") // waits until the node has caught up
	cluster.Nodes[1].Stop()
	cluster.Nodes[2].Stop()
	if got := admin("lock.history"); strings.Count(got, "event ") != 3 || !strings.Contains(got, "user other") ||
		!strings.Contains(got, "gaps [] more 0 nodes 1 members 3") {
		t.Errorf("after restarts, without a quorum: %s", got)
	}
}
