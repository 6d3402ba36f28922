package differential

import (
	"strings"
	"testing"
)

// TestRulesOfOtherServers checks that a rule can name each command and category of the real servers, and that their users load.
func TestRulesOfOtherServers(t *testing.T) {
	t.Run("Redis 7.0", func(t *testing.T) { checkRulesOf(t, startRedis(t).dial(t)) })
	for variable := range references {
		t.Run(nameOf(variable), func(t *testing.T) { checkRulesOf(t, startNewer(t, variable).dial(t)) })
	}
}

// commonUsers are those of redis_exporter, of Sentinel and of a replica, as their manuals have them.
var commonUsers = []string{
	"-@all +@connection +memory -readonly +strlen +config|get +xinfo +pfcount -quit +zcard +type +xlen -readwrite -command +client -wait " +
		"+scard +llen +hlen +get +eval +slowlog +cluster|info +cluster|slots +cluster|nodes -hello -echo +info +latency +scan -reset -auth -asking",
	"on allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info +client|setname +client|kill +script|kill",
	"on sanitize-payload +psync +replconf +ping",
}

func checkRulesOf(t *testing.T, theirs *conn) {
	at, _ := startRedfence(t)
	ours := at.dial(t)
	ask := func(c *conn, command string) answer {
		got, err := c.pipeline([][]string{strings.Fields(command)})
		if err != nil {
			t.Fatal(err)
		}
		return got[0]
	}
	var permit, forbid strings.Builder
	for prefix, list := range map[string]string{"": "command list", "@": "acl cat"} {
		names := ask(theirs, list).Elems
		if len(names) < 20 {
			t.Fatalf("%s has %d names", list, len(names))
		}
		for _, name := range names {
			permit.WriteString(" +" + prefix + name.Text)
			forbid.WriteString(" -" + prefix + name.Text)
		}
	}
	for _, rules := range append([]string{permit.String(), "+@all" + forbid.String(), "+select|0 +debug|sleep +xadd|a"}, commonUsers...) {
		for _, c := range []*conn{theirs, ours} {
			if got := ask(c, "acl setuser u reset "+rules); got.IsError() {
				t.Errorf("%.40s: %s", rules, got.Text)
			}
		}
		for _, line := range ask(theirs, "acl list").Elems { // as ACL SAVE writes them
			if got := ask(ours, "acl setuser saved reset "+strings.SplitN(line.Text, " ", 3)[2]); got.IsError() {
				t.Errorf("%.40s: %s", line.Text, got.Text)
			}
		}
	}
	for _, rule := range strings.Fields("-shutdwn +xinfo|straem -debug|sleep +@jsn") {
		if want, got := ask(theirs, "acl setuser u "+rule), ask(ours, "acl setuser u "+rule); !want.IsError() || got.Raw != want.Raw {
			t.Errorf("%s: %q, want %q", rule, got.Raw, want.Raw)
		}
	}
}

// TestSelectorsRefuseDifferentArguments checks which key or channel a refusal names.
func TestSelectorsRefuseDifferentArguments(t *testing.T) {
	at, _ := startRedfence(t)
	theirs, ours := startRedis(t).dial(t), at.dial(t)
	for n, rules := range []string{"+@all ~a &a (+@all ~b &b)", "+@all ~b &b (+@all ~a &a)", "+@all ~a ~b (+@all) (+get)"} {
		commands := [][]string{strings.Fields("acl setuser u reset " + rules)}
		for _, command := range []string{"rename a b", "rename b a", "del a b c", "zunionstore a 2 b c", "subscribe a b", "subscribe b a"} {
			commands = append(commands, strings.Fields("acl dryrun u "+command))
		}
		want, err := theirs.pipeline(commands)
		if err != nil || want[0].IsError() {
			t.Fatal(want, err)
		}
		got, err := ours.pipeline(commands)
		if err != nil {
			t.Fatal(err)
		}
		(&tally{rows: map[string]int{}, ruled: map[string]int{}}).compare(t, n, commands, want, got)
	}
}

// TestDryRunOfACommandOfRedis covers a rare draw: SYNC is an option of FLUSHALL, and a command that only Redis has.
func TestDryRunOfACommandOfRedis(t *testing.T) {
	at, _ := startRedfence(t)
	commands := [][]string{strings.Fields("acl dryrun default sYNC"), strings.Fields("acl dryrun default sync x")}
	want, err := startRedis(t).dial(t).pipeline(commands)
	if err != nil {
		t.Fatal(err)
	}
	got, err := at.dial(t).pipeline(commands)
	if err != nil {
		t.Fatal(err)
	}
	(&tally{rows: map[string]int{}, ruled: map[string]int{}}).compare(t, 0, commands, want, got)
	if unknownCommand.same(strings.Fields("acl dryrun default PING"), &want[0], &answer{Text: "ERR Command 'PING' not found"}) {
		t.Error("the rule accepts that PING is not found")
	}
}
