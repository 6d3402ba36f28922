package migrate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
)

func TestKeysThatDoNotFit(t *testing.T) {
	t.Parallel()
	from, to := startRedis(t, "--databases", "20"), startNode(t).Addr
	// The list is the largest that fits.
	size := fsm.CommandMax - sizeOf((&key{name: "fits", kind: "list", ttl: noTTL, items: []item{{ttl: noTTL}, {ttl: noTTL}}}).writes())
	send(t, from, "xadd events\x1b * a 1", fmt.Sprint("setrange blob ", fsm.ValueMax, " x"), "set "+strings.Repeat("n", fsm.KeyMax+1)+" v",
		"rpush fits "+strings.Repeat("x", fsm.ValueMax)+" "+strings.Repeat("x", size-fsm.ValueMax), "copy fits long", "rpush long x", "select 17", "set far v")
	for _, flags := range []string{"--dry-run", ""} {
		invocation{from: from, to: to, flags: flags + " --json"}.fails(t, `"events\x1b" in database 0: the type stream`, `"problem-count": 5`,
			"a value has 8388609 bytes", "the name has 1048577 bytes", `"long" in database 0: the list needs`, `"far" in database 17: the target lacks`)
	}
	invocation{from: from, to: to, flags: "--match fits --dry-run"}.succeeds(t, "Would copy 1 key")
	expectReply(t, to, "dbsize", "0")
	invocation{from: from, to: to, flags: "--match fits"}.succeeds(t, "Copied 1 key")
}

func TestNativeLocksAndSessions(t *testing.T) {
	t.Parallel()
	n, to := startNode(t), startNode(t).Addr
	send(t, n.Addr, "lock.acquire plain a 600000", "lock.extend plain a 600000", "lock.acquire read a 600000 shared",
		"lock.acquireall a 600000 1 several", "set library a nx px 600000")
	session := send(t, n.Addr, "session.open 600000")
	invocation{from: n.Addr, to: to, flags: "--json"}.fails(t, `"plain" in database 0: a native lock`, fmt.Sprint("session ", session), `"problem-count": 4`)
	send(t, n.Seats[0], "select 3", "set vote a")
	invocation{from: n.Seats[0], to: to}.fails(t, `"plain" in database 0: a native lock`, `"library" in database 0: it is on the shared port`)
	invocation{from: n.Addr, to: to}.fails(t, `"vote" in database 3: it is on the seat ports`)
	invocation{from: n.Seats[0], to: to, flags: "--match vote"}.succeeds(t, "Copied 1 key")
	send(t, n.Addr, fmt.Sprint("session.close ", session))
	invocation{from: n.Addr, to: to, flags: "--match library"}.succeeds(t, "Copied 1 key")
}

func TestRedisInUse(t *testing.T) {
	t.Parallel()
	from, to := startRedis(t), startNode(t).Addr
	send(t, from, "set lock a", "acl setuser app on >p ~* +@all")
	send(t, to, "acl setuser app on >p ~* +@all")
	write := map[string]func(func()){"checking the source": func(func()) { send(t, from, "set brief a", "del brief") }}
	invocation{from: from, to: to, before: write}.fails(t, "a client has written to the source", "Nothing was written")
	connect := map[string]func(func()){"copying": func(func()) { open(t, "app:p@"+from) }}
	invocation{from: from, to: to, before: connect}.fails(t, "1 other connection", "incomplete")
	send(t, from, "client pause 600000 write")
	invocation{from: from, to: to, flags: "--replace"}.fails(t, "user=app", "Nothing was written")
	invocation{from: from, to: to, flags: "--replace --dry-run"}.succeeds(t, "warning: the source has 1 other connection")
	invocation{from: from, to: to, flags: "--replace --allow-user app"}.succeeds(t)
	send(t, from, "acl setuser app -@all (+set)")
	invocation{from: from, to: to, flags: "--replace"}.fails(t, "user=app")
	send(t, from, "acl setuser app clearselectors (~*)")
	invocation{from: from, to: to, flags: "--replace"}.succeeds(t)
	open(t, to)
	invocation{from: from, to: to, flags: "--replace"}.fails(t, "the target has 1 other connection")
}

func TestClusterInUse(t *testing.T) {
	t.Parallel()
	c, to := redfencetest.Start(t, 3), startNode(t).Addr
	first, second := c.Nodes[0], c.Nodes[1]
	open(t, second.Addr)
	invocation{from: first.Addr, to: to}.fails(t, "laddr="+second.Addr)
	open(t, second.Seats[1])
	open(t, first.Seats[2])
	invocation{from: first.Seats[1], to: to}.fails(t, "1 other connection", "laddr="+second.Seats[1])
	c.Nodes[2].Stop()
	c.Leader()
	invocation{from: first.Seats[0], to: to}.succeeds(t, "the connections of node n3 were not checked")
}

// TestChangesDuringTheCopy uses clients that no other check sees.
func TestChangesDuringTheCopy(t *testing.T) {
	t.Parallel()
	from, to := startNode(t).Seats[0], startNode(t).Addr
	try := func(pass, addr, command string) {
		t.Log(pass, addr, command)
		send(t, from, "flushall", "set lock a px 600000", "incr counter", "hset readers a 1 b 1", "rpush queue a b", "zadd permits 1 a")
		change := map[string]func(func()){pass: func(func()) { send(t, addr, command) }}
		invocation{from: from, to: to, flags: "--replace --discard-writes --allow-user default", before: change}.fails(t, "differs", "incomplete")
	}
	for _, command := range []string{"set new a px 600000", "set lock b keepttl", "pexpire lock 900000", "persist lock", "del lock", "incr counter",
		"hdel readers a", "hpexpire readers 600000 fields 1 a", "lmove queue queue left right", "zadd permits 2 a", "copy lock lock db 5"} {
		try("verifying the source", from, command)
	}
	try("copying", from, "set new a")
	for _, command := range []string{"set lock rival nx px 600000", "hset readers rival 1", "set new a"} {
		try("copying", to, command)
	}
}

func TestReplace(t *testing.T) {
	t.Parallel()
	from, to := startNode(t).Addr, startRedis(t)
	send(t, to, "set released a px 600000", "xadd events * a 1", "pexpire events 600000")
	invocation{from: from, to: to, flags: "--replace"}.fails(t, `would delete the target's key "events"`)
	invocation{from: from, to: to, flags: "--replace --exclude events --dry-run"}.succeeds(t, "--replace deletes 1 key")
	expectReply(t, to, "dbsize", "2")
	invocation{from: from, to: to, flags: "--replace --exclude events"}.succeeds(t, "no matching keys")
	expectReply(t, to, "keys *", "[events]")
}

// TestReplaceKeepsWritesOfClients uses clients that disconnect after each command.
func TestReplaceKeepsWritesOfClients(t *testing.T) {
	t.Parallel()
	from, n := startRedis(t), startNode(t)
	fill := []string{"set lock a px 600000", "incr counter", "hset hash a 1", "rpush list a b", "zadd permits 1 a"}
	send(t, n.Seats[0], fill...) // the other masters have moved, and are in use
	send(t, n.Seats[1], fill...)
	for _, to := range []string{startNode(t).Addr, n.Seats[2]} {
		send(t, from, fill...)
		invocation{from: from, to: to}.succeeds(t)
		for _, write := range []string{"set new a nx", "pexpire lock 900000", "incr counter", "hincrby hash a 1", "lpop list", "zadd permits 2 a"} {
			send(t, from, write) // a changed source is no reason to refuse
			send(t, to, "set lock rival nx", "get counter")
			invocation{from: from, to: to, flags: "--replace --exclude new"}.succeeds(t)
			send(t, to, "del new", strings.Replace(write, " 2 ", " 3 ", 1))
			for _, flags := range []string{"--replace", "--replace --dry-run"} {
				invocation{from: from, to: to, flags: flags}.fails(t, `a client has written the target's key "`+strings.Fields(write)[1])
			}
			invocation{from: from, to: to, flags: "--replace --discard-writes"}.succeeds(t)
			send(t, from, fill[3])
		}
	}
	invocation{from: from, to: n.Addr, flags: "--discard-writes"}.fails(t, "requires --replace")
}

func TestReplicasAndSentinels(t *testing.T) {
	t.Parallel()
	from, to := startRedis(t, "--repl-diskless-sync-delay", "0"), startNode(t).Addr
	host, port, _ := strings.Cut(from, ":")
	send(t, from, "set lock a")
	startRedis(t, testenv.WriteFile(t, t.TempDir(), "sentinel.conf", "sentinel monitor m "+host+" "+port+" 2\n"), "--sentinel")
	awaitConnections(t, from, "-cmd ", "-pubsub ")
	invocation{from: from, to: to, flags: "--dry-run"}.fails(t, "SENTINEL REMOVE", "--failover-off", "!Would copy")
	startRedis(t, "--replicaof", host, port)
	awaitConnections(t, from, "flags=S")
	invocation{from: from, to: to}.fails(t, "replicas or Sentinels", "Nothing was written")
	expectReply(t, to, "dbsize", "0")
	hello := map[string]func(func()){"copying": func(func()) { send(t, from, "publish __sentinel__:hello x") }}
	invocation{from: from, to: to, flags: "--failover-off", before: hello}.succeeds(t, "Copied 1 key", "!warning")
	invocation{from: to, to: from, flags: "--replace"}.succeeds(t, "Copied 1 key") // the target may have them
}

// TestReplicaWithoutClientList has a source that denies CLIENT, as a managed Redis may. Its replica attaches during the first copy.
func TestReplicaWithoutClientList(t *testing.T) {
	t.Parallel()
	master, to := startRedis(t), startNode(t).Addr
	send(t, master, "set lock a", "acl setuser mover on >p ~* +@all -client")
	from := "redis://mover:p@" + master
	attach := map[string]func(func()){"copying": func(func()) {
		send(t, startRedis(t), "replicaof "+strings.Replace(master, ":", " ", 1))
		awaitConnections(t, master, "flags=S")
	}}
	invocation{from: from, to: to, before: attach}.fails(t, "replicas or Sentinels", "incomplete")
	invocation{from: from, to: to, flags: "--replace --dry-run"}.fails(t, "replicas or Sentinels")
}

// awaitConnections waits until a server's CLIENT LIST has each of the signs.
func awaitConnections(t *testing.T, addr string, signs ...string) {
	t.Helper()
	for _, sign := range signs {
		for began, tick := time.Now(), time.Tick(10*time.Millisecond); !strings.Contains(send(t, addr, "client list").(string), sign); <-tick {
			if time.Since(began) > time.Minute {
				t.Fatalf("no connection has %q", sign)
			}
		}
	}
}

func TestMemoryLimit(t *testing.T) {
	t.Parallel()
	from, to := startRedis(t), redfencetest.Start(t, 1, func(c *node.Config) { c.MaxMemory = 1 << 20 }).Nodes[0]
	send(t, from, "eval for\ti=1,3000\tdo\tredis.call('set',i,i)end 0")
	invocation{from: from, to: to.Seats[0]}.succeeds(t, "warning: 3 masters")
	expectReply(t, to.Seats[0], "memory usage 1", fmt.Sprint(keyBytesMin+2))
	invocation{from: from, to: to.Seats[1], flags: "--replace"}.fails(t, "raise its --maxmemory")
	send(t, to.Seats[1], "flushall") // as the guide advises for an abandoned target
	expectReply(t, to.Seats[0], "dbsize", "3000")
}

func TestWrongServers(t *testing.T) {
	t.Parallel()
	master, n := startRedis(t), startNode(t)
	send(t, master, "set lock a")
	invocation{from: master, to: strings.Replace(master, "127.0.0.1", "localhost", 1), flags: "--replace"}.fails(t, "the same server")
	invocation{from: n.Seats[0], to: n.Addr}.fails(t, "the same server")
	invocation{from: n.Addr, to: master, flags: "--replace"}.fails(t, "check the order")
	invocation{from: master + "," + master, to: n.Addr}.fails(t, "one master at a time")
	invocation{from: master, to: "redis://" + n.Addr + "/1"}.fails(t, "only --to names a database")
	invocation{from: master, to: n.Addr}.succeeds(t, "Copied 1 key")
	for _, flags := range []string{"", "--replace", "--replace --dry-run"} {
		invocation{from: master, to: n.Seats[0], flags: flags}.fails(t, "other kind of port")
	}
	send(t, master, "replicaof "+strings.Replace(n.HTTP, ":", " ", 1))
	invocation{from: master, to: n.Addr}.fails(t, "this is a replica")
}
