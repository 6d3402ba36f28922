package main

import (
	"html"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/tidwall/redcon"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
)

func TestExplainSearchesForTheKey(t *testing.T) {
	l := nodeFor(t)
	for _, line := range []string{
		"set shop:cart[1] alice", "set shop:cart1 x", "rpush list:cart[1] x", "set secret:cart[1] carol", "select 15", "set cart[1] bob",
		"acl setuser shop on >pw ~shop:* ~cart* +@all -select", "acl setuser blind on nopass ~* +lock.info", "acl setuser ops on >pw ~* +@all",
		"eval for_i=1,11_do_redis.call('set','many:'..i,'x')_end 0",
	} {
		l.do(t, line)
	}
	got := expect(t, exit.OK, "explain cart[1]", "shop:cart[1] in database 0, held by alice", "redfence explain 'cart[1]' --db 15\n")
	if regexp.MustCompile(`cart1|list:|cut short`).MatchString(got) {
		t.Error(got)
	}
	expect(t, exit.OK, "explain cart[1] --json", `"state": "free"`, `"db": 15`, `"unfinished-dbs": []`)
	expect(t, exit.OK, "explain nothing --db 3", "Database 3 has no key", "In databases 0 to 15, no held key")
	expect(t, exit.OK, "explain many", "more than 10 keys match", "redfence locks '*many*' --db 15")
	expect(t, exit.OK, "explain cart --user blind", "cart is free", "NOPERM", "searched: 0 1 2")
	t.Setenv(settings.AddrVariable, "redis://shop:pw@"+l.Addr)
	if got := expect(t, exit.OK, "explain cart[1]", "held by alice", "NOPERM", "searched: 1 2"); strings.Contains(got, "secret") {
		t.Error(got)
	}
	t.Setenv(settings.AddrVariable, "redis://ops:pw@"+l.Addr+"/2")
	expect(t, exit.OK, "explain cart1", "redfence explain shop:cart1 --addr "+l.Addr)
}

// TestExplainWithKeyPrefix explains a name that the user may not read. The user learns of its own keys, and nothing about that name.
func TestExplainWithKeyPrefix(t *testing.T) {
	l := nodeFor(t)
	for _, line := range []string{
		"set billing:invoice alice", "set invoice stranger", "set shop:invoice stranger",
		"acl setuser billing on nopass ~billing:* +@lock", "acl setuser mute on nopass ~* +lock.list",
	} {
		l.do(t, line)
	}
	for line, want := range map[string]string{
		"explain invoice --user billing":        "redfence explain billing:invoice ",
		"explain invoice --user billing --json": `"name": "billing:invoice"`,
		"explain receipt --user billing":        "no held key that you may read",
		"explain invoice --user mute":           "'lock.info' command",
	} {
		if got := expect(t, exit.Failed, line, want, "NOPERM"); regexp.MustCompile(`stranger|shop:|free|exact name`).MatchString(got) {
			t.Errorf("%s: %s", line, got)
		}
	}
}

func TestExplainSearchIsBounded(t *testing.T) {
	for want, list := range map[string]func(redcon.Conn){
		"limit of about 100,000 keys": func(c redcon.Conn) { c.WriteAny([]any{"more", []any{}}) },
		"timeout of 2s":               func(redcon.Conn) {},
		"closed without a reply":      func(c redcon.Conn) { _ = c.Close() },
	} {
		useFakeServer(t, func(conn redcon.Conn, cmd redcon.Command) {
			switch string(cmd.Args[0]) {
			case "lock.list":
				list(conn)
			case "lock.info", "select":
				conn.WriteNull()
			default:
				conn.WriteError("ERR unknown command")
			}
		})
		expect(t, exit.OK, "explain door", "door is free", "cut short", want)
	}
}

// TestSuggestedBreak pastes the commands of explain and of the console into a shell. They break only the grant that was shown.
func TestSuggestedBreak(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "acl setuser ops$1 on >secret ~* +@all")
	l.do(t, "acl setuser default >another")
	l.do(t, "select 3")
	t.Setenv(settings.PasswordVariable, "secret")
	t.Setenv("GORACE", "atexit_sleep_ms=0")
	explain := func(name string) string { return output(t, "explain", "--db", "3", "--user", "ops$1", "--", name) }
	console := func(name string) string {
		r, err := http.Get("http://ops$1:secret@" + l.cluster.Nodes[0].HTTP + "/?db=3&lock=" + url.QueryEscape(name))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		page, _ := io.ReadAll(r.Body)
		return html.UnescapeString(string(page))
	}
	command := regexp.MustCompile(`redfence break [^<\n]*`)
	for _, name := range []string{"a b", "it's; echo $HOME `id` \"x\"", "-n", "*", "", "\x00\xff\n'\"\\", "ключ", "!x"} {
		for _, advise := range []func(string) string{explain, console} {
			grant := func(owner string) string {
				if _, err := l.DoAll(t.Context(), [][]any{{"del", name}, {"set", name, owner}}); err != nil {
					t.Fatal(err)
				}
				return command.FindString(advise(name))
			}
			for i, line := range []string{grant("alice"), grant("bob")} {
				out, _ := exec.Command("sh", "-c", line).CombinedOutput()
				if left := l.do(t, "dbsize"); left != int64(1-i) {
					t.Fatalf("%q: %d keys are left after %s: %s", name, left, line, out)
				}
			}
		}
	}
	expect(t, exit.Usage, "break --quoted-input door", "double quotes")
}
