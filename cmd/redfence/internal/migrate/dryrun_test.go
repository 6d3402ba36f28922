package migrate

import (
	"fmt"
	"net"
	"strings"
	"testing"
)

func TestDryRunTriesWrites(t *testing.T) {
	t.Parallel()
	from := startRedis(t)
	send(t, from, "set lock:a v px 600000", "hset job:b f v", "pexpire job:b 600000", "eval for\ti=1,1500\tdo\tredis.call('sadd','lock:'..i,i)end 0")
	node, master := startNode(t).Addr, startRedis(t)
	as := func(to, rules string) invocation {
		send(t, to, "acl setuser mover reset on >p +@all "+rules)
		return invocation{from: from, to: "redis://mover:p@" + to, flags: "--dry-run --json"}
	}
	for _, to := range []string{node, master} {
		for _, rules := range []string{"~lock:*", "~lock:* %R~job:*", "~lock:* %W~job:*", "~* -hset", "~* -pexpire", "~* -hgetall"} {
			as(to, rules).fails(t, `"job:b" in database 0: the target refuses it: NOPERM`, `"problem-count": 1,`)
		}
		as(to, "~* -multi").fails(t, "NOPERM")
		as(to, "~* -discard").succeeds(t, "permissions for writes were not checked")
		as(to, "~*").succeeds(t, "!warning")
		expectReply(t, to, "dbsize", "0")
		send(t, to, "set old v")
		v := as(to, "~lock:* ~job:* %R~old")
		v.flags += " --replace --discard-writes"
		v.fails(t, `"old" in database 0: the target refuses it`)
		send(t, to, "del old")
	}
	as(node, "~* maxmemory=100kb").fails(t, `raise the maxmemory of its user "mover"`)
	send(t, master, "config set min-replicas-to-write 1")
	as(master, "~*").fails(t, "NOREPLICAS")
}

func TestDryRunChecksUsers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		source, target string // arguments of ACL SETUSER
		client, flags  string
		ok             bool
		want           string
	}{
		"the same":           {"app on >a", "app on >b >a +@all", "app:a@", "", true, `!user "app"`},
		"missing":            {"app on >a", "other on", "app:a@", "", false, "the target lacks this user"},
		"disabled":           {"default on", "default off", "", "", false, "has disabled it"},
		"another password":   {"app on >a", "app on >b", "app:a@", "", false, "another password"},
		"forgotten password": {"app on >a", "app on", "app:a@", "", false, "or none"},
		"other keys":         {"app on >a ~*", "app on >a ~x +@all", "app:a@", "", true, "other permissions"},
		"no password":        {"default on", "default >b", "", "", false, "the target needs one"},
		"named, with none":   {"app on nopass", "app on >b", "app:x@", "", false, "the target needs one"},
		"open target":        {"default >a", "default on", ":a@", "", true, "the target has no password"},
		"allowed":            {"app on >a", "other on", "app:a@", "--allow-user app", true, `!user "app"`},
		"health check":       {"app on", "default off", "reader:p@", "", true, `!user "default"`},
		"own login":          {"app on", "other on", "reader:p@", "", true, `warning: user "reader"`},
	} {
		t.Run(name, func(t *testing.T) {
			from, to := startRedis(t), startNode(t).Seats[0]
			send(t, from, "set lock a", "acl setuser reader on >p "+sourceRules, "acl setuser "+c.source+" +@all")
			send(t, to, "acl setuser writer on >p ~* +@all", "acl setuser "+c.target)
			healthCheck, err := net.Dial("tcp", from)
			if err != nil {
				t.Fatal(err)
			}
			defer healthCheck.Close()
			open(t, c.client+from)
			invocation{from: "redis://reader:p@" + from, to: "redis://writer:p@" + to, flags: "--dry-run " + c.flags}.expect(t, c.ok, []string{c.want})
		})
	}
}

func TestDryRunChecksThePasswordWithoutACL(t *testing.T) {
	t.Parallel()
	from, to := startRedis(t, "--rename-command", "acl", ""), startNode(t).Addr
	send(t, to, "acl setuser default >p")
	open(t, from)
	invocation{from: from, to: "redis://:p@" + to, flags: "--dry-run"}.fails(t, "the target needs one")
	send(t, from, "config set requirepass p")
	invocation{from: "redis://:p@" + from, to: "redis://:p@" + to, flags: "--dry-run"}.succeeds(t)
}

func TestDryRunNamesMissingCommands(t *testing.T) {
	t.Parallel()
	for _, from := range []string{startRedis(t), startNewer(t, "REDIS8_SERVER"), startNewer(t, "VALKEY9_SERVER")} {
		v := invocation{from: from, to: startNode(t).Addr, flags: "--dry-run"}
		send(t, from, "set lock a", "save", "script load return", "object encoding lock", "command docs get", "slowlog len")
		v.succeeds(t, "!warning")
		send(t, from, "xgroup create jobs g $ mkstream", "eval return\tredis.call('pfadd','seen',1) 0", "del jobs")
		v.succeeds(t, "Redfence lacks: PFADD (calls: 1), XGROUP CREATE (calls: 1). ")
	}
}

// TestMemoryEstimate requires a lower bound that grows with the members.
func TestMemoryEstimate(t *testing.T) {
	t.Parallel()
	for _, add := range []string{"'sadd','k',i", "'rpush','k',i", "'hset','k',i,i", "'zadd','k',i/7,i"} {
		from, to := startRedis(t), startNode(t).Addr
		send(t, from, "eval for\ti=1,1000\tdo\tredis.call("+add+")end 0")
		invocation{from: from, to: to}.succeeds(t)
		size, v := send(t, to, "memory usage k").(int64), invocation{from: from, to: to, flags: "--replace --dry-run --match k"}
		send(t, to, fmt.Sprint("acl setuser default maxmemory=", size))
		v.succeeds(t)
		send(t, to, fmt.Sprint("acl setuser default maxmemory=", 2*size), fmt.Sprint("setrange other ", size*3/4, " x"), fmt.Sprint("acl setuser default maxmemory=", size))
		v.fails(t, "the keys need at least")
	}
}

func TestPartialPermissions(t *testing.T) {
	t.Parallel()
	from, to := startRedis(t), startNode(t).Addr
	send(t, from, "set lock a", "acl setuser default -client +client|list")
	send(t, to, "acl setuser default -lock.info")
	invocation{from: from, to: to}.succeeds(t, "!warning")
	invocation{from: from, to: to}.fails(t, "already has matching keys")
	for _, flags := range []string{"--replace --dry-run", "--replace"} {
		invocation{from: from, to: to, flags: flags}.succeeds(t, "writers of the target's keys were not checked")
	}
	send(t, to, "acl setuser default -redfence")
	connect := map[string]func(func()){"emptying the target": func(func()) { open(t, to) }}
	invocation{from: from, to: to, flags: "--replace --discard-writes", before: connect}.fails(t, "the target has 1 other connection")
	open(t, from)
	invocation{from: from, to: to}.fails(t, "the source has 1 other connection")
}

func TestManagedRedis(t *testing.T) {
	t.Parallel()
	for _, args := range []string{
		"--rename-command client  --rename-command config  --rename-command memory  --rename-command acl ",
		"--user default on nopass ~* +@all -client -config -memory -acl",
	} {
		managed, n := startRedis(t, strings.Split(args, " ")...), startNode(t).Addr
		send(t, managed, "set lock a px 600000", "hset readers a 1")
		for _, flags := range []string{"--dry-run", ""} {
			invocation{from: managed, to: n, flags: flags}.succeeds(t, "2 keys", "connections and their users were not checked", "the sizes of keys")
		}
		invocation{from: n, to: managed, flags: "--replace"}.fails(t, "hides whether clients are connected")
		invocation{from: n, to: managed, flags: "--replace --discard-writes"}.succeeds(t, "2 keys", "target's connections were not checked")
		write := map[string]func(func()){"copying": func(func()) { send(t, managed, "set brief a", "del brief") }}
		invocation{from: managed, to: n, flags: "--replace", before: write}.fails(t, "a client has written to the source")
	}
}
