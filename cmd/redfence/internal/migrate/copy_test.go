package migrate

import (
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/freeport"
)

// TestThereAndBack copies each type from Redis to a seat, to another Redis, to a shared port, and to Redis again.
func TestThereAndBack(t *testing.T) {
	t.Parallel()
	route := []string{startRedis(t), startNode(t).Seats[1], startRedis(t), startNode(t).Addr, startRedis(t)}
	send(t, route[0], "set lock owner px 600000", "incrby counter 41", "set  ", "set \xff\r\n\x00 \xfe\n", "set ages v px 9000000000000000000",
		"hset hash z 1 a 2", "rpush list b a b", "sadd set 2 1", "zadd zset -inf a -0 b 0.1 c 1796071266707.123 d 1e300 e inf f",
		"pexpire hash 600000", "pexpire list 600000", "pexpire set 600000", "pexpire zset 600000",
		"set large "+strings.Repeat("x", 2*batchBytes), "select 15", "set lock other")
	began := time.Now()
	for i, to := range route[1:] {
		invocation{from: route[i], to: to}.succeeds(t, "Copied 11 keys (5 without a TTL")
		for _, read := range []string{"get lock", "get counter", "pttl counter", "get ", "get \xff\r\n\x00", "get ages", "hkeys hash", "hvals hash",
			"lrange list 0 -1", "smembers set", "zrange zset 2 -1 withscores", "zrange zset 0 -1", "strlen large", "dbsize"} {
			expectReply(t, to, read, fmt.Sprint(send(t, route[0], read)))
		}
		expectReply(t, to+"/15", "get lock", "other")
	}
	for _, name := range []string{"lock", "hash", "list", "set", "zset"} {
		grown := send(t, route[4], "pexpiretime "+name).(int64) - send(t, route[0], "pexpiretime "+name).(int64)
		if grown < 0 || grown > time.Since(began).Milliseconds() {
			t.Errorf("the lease of %s has grown by %d ms", name, grown)
		}
	}
}

func TestFieldTTLs(t *testing.T) {
	t.Parallel()
	from, via, to := startNewer(t, "REDIS8_SERVER"), startNode(t).Addr, startNewer(t, "VALKEY9_SERVER")
	send(t, from, "hset readers a 1 b 2", "hpexpire readers 600000 fields 1 a")
	invocation{from: from, to: via}.succeeds(t)
	invocation{from: via, to: to}.succeeds(t)
	const read = "hpexpiretime readers fields 2 a b"
	if want, got := send(t, from, read).([]any), send(t, to, read).([]any); got[0].(int64) < want[0].(int64) || got[1] != want[1] {
		t.Errorf("the fields expire at %v, and did at %v", got, want)
	}
	old := redisserver.Start(t, os.Getenv("REDIS8_SERVER"), "--rename-command", "hpttl", "").Addr
	invocation{from: via, to: old, flags: "--dry-run"}.fails(t, `"readers"`, "lacks HPEXPIRE")
}

// TestLargestDeadlines copies keys and a field that expire at the latest time that Redis accepts, as from Java's Long.MAX_VALUE.
func TestLargestDeadlines(t *testing.T) {
	t.Parallel()
	from := startNewer(t, "REDIS8_SERVER")
	send(t, from, "set string v pxat 9223372036854775807", "sadd set a", "pexpireat set 9223372036854775807",
		"hset hash a 1", "hpexpireat hash 70368744177663 fields 1 a")
	for _, to := range []string{startNode(t).Addr, startNewer(t, "REDIS8_SERVER")} {
		invocation{from: from, to: to}.succeeds(t, "Copied 3 keys")
		for _, ttl := range []any{send(t, to, "pttl string"), send(t, to, "pttl set"), send(t, to, "hpttl hash fields 1 a").([]any)[0]} {
			if ttl.(int64) < foreverMillis {
				t.Errorf("got a TTL of %d ms, want over a century", ttl)
			}
		}
	}
}

// TestExpiryIsNoChange has leases of keys and of fields expire in each millisecond of the run.
func TestExpiryIsNoChange(t *testing.T) {
	t.Parallel()
	a, b := startNode(t).Seats[0], startNewer(t, "REDIS8_SERVER")
	const fill = `for i = 1, 1000 do
		redis.call('set', 's' .. i, i, 'px', i)
		redis.call('rpush', 'l' .. i, 1, 2) redis.call('pexpire', 'l' .. i, i)
		redis.call('hset', 'h' .. i % 9, i, 1) redis.call('hpexpire', 'h' .. i % 9, i, 'fields', 1, i)
	end return redis.call('incr', 'counter')`
	for range 2 {
		send(t, a, "eval "+strings.ReplaceAll(fill, " ", "\t")+" 0")
		invocation{from: a, to: b, flags: "--replace --discard-writes"}.succeeds(t)
		a, b = b, a
	}
	expectReply(t, a, "get counter", "2")
}

func TestPatternsAndDatabases(t *testing.T) {
	t.Parallel()
	from, to := startNode(t).Addr, startNode(t).Addr
	send(t, from, "set lock:0 v", "select 2", "mset lock:a v lock:b v job,1 v cache v")
	send(t, to, "set lock:0 kept", "select 3", "mset lock:b kept lock:old v")
	v := invocation{from: "redis://" + from + "/2", to: "redis://" + to + "/3", flags: "--match lock:* --match job,? --exclude *b"}
	v.fails(t, `already has matching keys, such as key "lock:old" in database 3`, "--replace", "Nothing was written")
	v.flags += " --replace --discard-writes --json"
	v.succeeds(t, `"keys": 2`)
	expectReply(t, to+"/3", "mget lock:a job,1 lock:b lock:old cache", "[v v kept <nil> <nil>]")
	invocation{from: v.from, to: to, flags: "--match c*"}.succeeds(t)
	expectReply(t, to+"/2", "keys *", "[cache]")
	expectReply(t, to, "get lock:0", "kept")
}

func TestInterruption(t *testing.T) {
	t.Parallel()
	from, to := startNode(t).Seats[0], startNode(t).Addr
	send(t, from, "rpush queue a b")
	stop := map[string]func(func()){"verifying the source": func(interrupt func()) { interrupt() }}
	invocation{from: from, to: to, before: stop}.fails(t, "incomplete", "To roll back", "--replace")
	invocation{from: from, to: to, flags: "--replace"}.succeeds(t)
	expectReply(t, to, "lrange queue 0 -1", "[a b]")
}

// TestFailoverIsNoChange pauses the source's leases by a loss of quorum, while those of the target run.
func TestFailoverIsNoChange(t *testing.T) {
	t.Parallel()
	c, to := redfencetest.Start(t, 2, func(c *node.Config) { c.NoLeaderWait = time.Minute }), startNode(t).Addr
	from := c.Addr()
	send(t, from, "set lock a px 600000")
	failover := func(func()) {
		leader := c.StopLeader()
		send(t, to, "blpop nothing 0.3") // longer than slackMillis
		leader.Restart()
	}
	invocation{from: from, to: to, before: map[string]func(func()){"verifying the source": failover}}.succeeds(t)
}

func TestLogins(t *testing.T) {
	dir := t.TempDir()
	ca, err := securetest.New(dir, "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("node", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	from := startRedis(t, "--requirepass", "hunter1")
	to := redfencetest.Start(t, 1, func(c *node.Config) {
		c.Password, c.Listen, c.TLS = "hunter2", []string{"tls://127.0.0.1:0"}, files
	}).Addr()
	send(t, ":hunter1@"+from, "set lock v", "acl setuser mover on >hunter3 "+sourceRules)
	certs := fmt.Sprintf("--to-cacert %s --to-cert %s --to-key %s", ca.File, files.Cert, files.Key)
	invocation{from: from, to: to}.fails(t, "source", "--from-password-file")
	t.Setenv("REDFENCE_PASSWORD", "hunter1")
	invocation{from: from, to: "rediss://" + to}.fails(t, "target", "certificate")
	invocation{from: from, to: to, flags: certs}.fails(t, "write rediss://")
	invocation{from: from, to: "rediss://" + to, flags: certs}.fails(t, "WRONGPASS", "--to-password-file")
	certs += " --to-password-file " + testenv.WriteFile(t, dir, "password", "\ufeffhunter2\r\n")
	invocation{from: "redis://mover:hunter3@" + from, to: "rediss://" + to, flags: certs}.succeeds(t, "Copied 1 key")
}

func TestCommonUser(t *testing.T) {
	from, to := startRedis(t, "--requirepass", "hunter1"), startNode(t).Addr
	send(t, to, "acl setuser ops on >hunter1 ~* +@all", "acl setuser default off")
	t.Setenv("REDFENCE_PASSWORD", "hunter1")
	invocation{from: from, to: to, flags: "--user ops"}.succeeds(t)
	invocation{from: from, to: "redis://:hunter1@" + to, flags: "--user ops"}.fails(t, "target", "WRONGPASS")
	invocation{from: from, to: to, flags: "--user other"}.fails(t, "target", "WRONGPASS")
	invocation{from: from, to: "redis://ops@" + to, flags: "--user other"}.succeeds(t)
}

func TestServerName(t *testing.T) {
	t.Parallel()
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	to := startNode(t).Addr
	for _, c := range []struct {
		dns          []string
		right, wrong string
	}{{[]string{"redis.test"}, "redis.test", "Generic-cert"}, {nil, "generic-cert", "redis.test"}} {
		files, err := ca.IssueWith("Generic-cert", func(x *x509.Certificate) { x.DNSNames, x.IPAddresses = c.dns, nil })
		if err != nil {
			t.Fatal(err)
		}
		addr := freeport.Addrs(t, 1)[0]
		startRedis(t, "--tls-port", strings.Split(addr, ":")[1], "--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--tls-auth-clients", "no")
		with := func(flags string) invocation { return invocation{from: "rediss://" + addr, to: to, flags: flags} }
		with("--from-cacert "+ca.File).fails(t, "--from-server-name")
		with("--from-cacert "+ca.File+" --from-server-name "+c.wrong).fails(t, "x509")
		with("--from-server-name "+c.right).fails(t, "x509")
		with("--from-cacert " + ca.File + " --from-server-name " + c.right).succeeds(t)
	}
}

// TestScans has a source that one SCAN returns whole.
func TestScans(t *testing.T) {
	t.Parallel()
	from, to := startRedis(t), startNode(t).Addr
	const keys = 20
	for _, c := range []struct{ nameBytes, scans int }{{10, 2}, {namesBytesMax / keys, 3}} {
		send(t, from, "flushall", "config resetstat")
		for i := range keys {
			send(t, from, fmt.Sprintf("set %0*d v", c.nameBytes, i))
		}
		invocation{from: from, to: to, flags: "--replace"}.succeeds(t, "Copied 20 keys")
		if stats := send(t, from, "info commandstats").(string); !strings.Contains(stats, fmt.Sprintf("cmdstat_scan:calls=%d,", c.scans)) {
			t.Errorf("want %d scans:\n%s", c.scans, stats)
		}
	}
}

// sourceRules permit no write.
const sourceRules = "~* +@all -@write -@scripting"
