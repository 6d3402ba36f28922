package server

import (
	"strings"
	"testing"
)

// TestRightToLockChannels checks who may subscribe and publish to the channels of locks, directly and in a MULTI.
func TestRightToLockChannels(t *testing.T) {
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER team on >pw ~billing:* ~*:job &billing:* +@lock +@read", "+OK\r\n")
	admin.want("ACL SETUSER wide on >pw ~billing:* %R~seen:* &* +@lock", "+OK\r\n")
	for command, permitted := range map[string]string{
		"SUBSCRIBE __lock@0__:billing:a":           "team wide",
		"SSUBSCRIBE __lock@0__:billing:a":          "team wide",
		"PSUBSCRIBE __lock@3__:billing:*":          "team wide",
		"PSUBSCRIBE __lock@*__:billing:*":          "team wide",
		"SUBSCRIBE billing:a __lock@0__:billing:a": "team wide",
		"PSUBSCRIBE __lock@0__:a:job":              "team",
		`PSUBSCRIBE __lock@0__:a\*:job`:            "team",
		"LOCK.WATCH a:job":                         "team",
		"LOCK.WATCH a*:job":                        "",
		"SUBSCRIBE __lock@0__:seen:a":              "wide",
		"SUBSCRIBE __lock@0__:billing:a other":     "wide",
		"PSUBSCRIBE __lock@*":                      "wide",
		"SUBSCRIBE __lock@0__:payroll:a":           "",
		"SSUBSCRIBE __lock@0__:payroll:a":          "",
		"PSUBSCRIBE __lock@0__:*":                  "",
		"PUBLISH __lock@0__:billing:a x":           "wide",
		"PUBLISH __lock@0__:seen:a x":              "",
		"PUBLISH __lock@0__: x":                    "",
		"PUBLISH __lock@x__:payroll:a x":           "",
		"SPUBLISH __lock@0__:payroll:a x":          "",

		"EVAL return(redis.call(ARGV[1],ARGV[2],1)) 0 publish __lock@0__:billing:a": "wide",
		"EVAL return(redis.call(ARGV[1],ARGV[2],1)) 0 publish __lock@0__:payroll:a": "",
	} {
		for _, user := range []string{"team", "wide"} {
			direct, tx := as(t, ts.addr, user, "pw").do(command), as(t, ts.addr, user, "pw")
			replies := []string{direct}
			if !strings.HasPrefix(command, "LOCK.WATCH") { // which no MULTI takes
				tx.do("MULTI")
				tx.do(command)
				replies = append(replies, strings.TrimPrefix(tx.do("EXEC"), "*1\r\n"))
			}
			for _, got := range replies {
				if (got[0] != '-') != strings.Contains(permitted, user) {
					t.Errorf("%s: %s: %q", user, command, got)
				}
			}
		}
	}
}

// TestLockEventsFollowKeys checks that patterns which match the locks of all teams bring only events of keys that the user may read now.
func TestLockEventsFollowKeys(t *testing.T) {
	for _, pattern := range []string{"*", "__lock@*", "__lock@[0]__:*", "__keyspace@*", "__keyevent@*"} {
		ts := serveFake(t, Config{NotifyKeyspaceEvents: "KEd"})
		admin := dial(t, ts.addr)
		admin.want("ACL SETUSER wide on >pw ~billing:* &* +@lock", "+OK\r\n")
		p := as(t, ts.addr, "wide", "pw")
		p.do("PSUBSCRIBE " + pattern)
		p.do("SUBSCRIBE end")
		for _, team := range []string{"billing", "payroll"} {
			admin.want("ACL SETUSER wide resetkeys ~"+team+":*", "+OK\r\n")
			for _, name := range []string{"billing:a", "payroll:a"} {
				for _, command := range []string{"LOCK.ACQUIRE % o 60000", "LOCK.ASK %", "PUBLISH __lock@0__:% x", "LOCK.RELEASE % o"} {
					admin.do(strings.Replace(command, "%", name, 1))
				}
			}
			admin.do("PUBLISH end " + team)
			heard := 0
			for got := p.read(); !strings.HasSuffix(got, "$7\r\nmessage\r\n$3\r\nend\r\n$7\r\n"+team+"\r\n"); got = p.read() {
				switch {
				case strings.Contains(got, team+":a"):
					heard++
				case !strings.Contains(got, "\r\nend\r\n"):
					t.Errorf("%s as %s: %q", pattern, team, got)
				}
			}
			if heard < 3 {
				t.Errorf("%s as %s: %d events of its own lock", pattern, team, heard)
			}
		}
	}
}

// TestLockChannelsOfOthers checks that PUBSUB shows no lock that the user may not read, and that a subscriber stays exactly as long as it
// may read its lock.
func TestLockChannelsOfOthers(t *testing.T) {
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER wide on >pw ~billing:* &* +@lock", "+OK\r\n")
	dial(t, ts.addr).do("SUBSCRIBE __lock@0__:payroll:a")
	own, p := as(t, ts.addr, "wide", "pw"), as(t, ts.addr, "wide", "pw")
	own.do("SUBSCRIBE __lock@0__:billing:a")
	p.want("PUBSUB CHANNELS", "*1\r\n$20\r\n__lock@0__:billing:a\r\n")
	p.want("PUBSUB NUMSUB __lock@0__:payroll:a", "*2\r\n$20\r\n__lock@0__:payroll:a\r\n:0\r\n")
	admin.want("PUBSUB NUMSUB __lock@0__:payroll:a", "*2\r\n$20\r\n__lock@0__:payroll:a\r\n:1\r\n")
	admin.want("ACL SETUSER wide resetchannels", "+OK\r\n")
	admin.do("SET billing:a alice")
	if got := own.read(); !strings.Contains(got, "grant 1 alice") {
		t.Errorf("%q", got)
	}
	admin.want("ACL SETUSER wide allchannels resetkeys", "+OK\r\n")
	own.closed()
}
