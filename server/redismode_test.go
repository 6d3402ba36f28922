package server

import (
	"bufio"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/errs"
)

// appearance is what a connection is told about the kind of its server.
type appearance struct {
	cluster  bool
	sentinel bool   // SENTINEL is a command
	master   string // "host port" on a replica, "" on a master
}

// wantAppearance checks every command that tells the kind of server.
func (p *peer) wantAppearance(want appearance) {
	p.t.Helper()
	mode, enabled, setting, cluster, sentinel := "standalone", "0", "no", "-"+errs.Cluster.Str, "-ERR unknown command"
	if want.cluster {
		mode, enabled, setting, cluster = "cluster", "1", "yes", "[+:$]"
	}
	if want.sentinel {
		sentinel = "[*]"
	}
	role, helloRole, info := "master", "master", "role:master"
	if host, port, ok := strings.Cut(want.master, " "); ok {
		role, helloRole = "slave\r\n$*\r\n"+host+"\r\n:"+port, "replica"
		info = "role:slave\r\nmaster_host:" + host + "\r\nmaster_port:" + port
	}
	for command, pattern := range map[string]string{
		"INFO":                       "*redis_mode:" + mode + "\r\n*" + info + "\r\n*cluster_enabled:" + enabled,
		"HELLO 2":                    "*mode\r\n$*\r\n" + mode + "\r\n$4\r\nrole\r\n$?\r\n" + helloRole,
		"ROLE":                       "[*]?\r\n$?\r\n" + role,
		"CONFIG GET cluster-enabled": "*\r\n" + setting,
		"CONFIG GET replicaof":       "*replicaof\r\n$*\r\n" + want.master + "\r\n",
		"CLUSTER NODES":              cluster, "CLUSTER COUNTKEYSINSLOT 1": cluster, "READONLY": cluster, "READWRITE": cluster,
		"SENTINEL MASTERS": sentinel,
		"SELECT 1":         "+OK", "DEL k": ":0",
	} {
		if got := p.do(command); !fsm.Match(pattern+"*", got) {
			p.t.Errorf("%s: got %q, want %q", command, got, pattern)
		}
	}
}

// TestRedisModes checks each stated mode on a leader and on a follower, and that the other kinds of port don't depend on it.
func TestRedisModes(t *testing.T) {
	for mode, onFollower := range map[string]appearance{
		RedisModeStandalone: {},
		RedisModeReplicated: {sentinel: true, master: "10.0.0.2 6379"},
		RedisModeCluster:    {cluster: true, master: "10.0.0.2 6379"},
	} {
		t.Run(mode, func(t *testing.T) {
			ts, sentinel := serveThree(t, Config{RedisMode: mode})
			p, onLeader := dial(t, ts.addr), onFollower
			onLeader.master = ""
			p.wantAppearance(onLeader)
			ts.lead("n2")
			p.wantAppearance(onFollower)

			dial(t, ts.listen(t, 1)).wantAppearance(appearance{})
			dialUnixSocket(t, ts).wantAppearance(appearance{})
			dial(t, sentinel).take([][2]string{
				{"ROLE", "*2\r\n$8\r\nsentinel"}, {"SENTINEL GET-MASTER-ADDR-BY-NAME m", "*2\r\n$8\r\n10.0.0.2"},
			})

			p.want("CLIENT SETINFO LIB-NAME SE.Redis", "+OK\r\n")
			onFollower.sentinel = false // the driver would take the node for a Sentinel
			p.wantAppearance(onFollower)
		})
	}
}

func dialUnixSocket(t *testing.T, ts *testServer) *peer {
	t.Helper()
	t.Chdir(t.TempDir()) // the path of a socket has a limit of about 100 bytes
	const path = "socket"
	ln, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	go ts.Serve(ln, fsm.SharedSpace)
	c, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(20 * time.Second))
	return &peer{t, c, bufio.NewReader(c)}
}

// TestAutoMode checks that by default a follower is a master, which Cluster and Sentinel clients accept, too.
func TestAutoMode(t *testing.T) {
	ts, _ := serveThree(t, Config{})
	ts.lead("n2")
	for _, p := range []*peer{dial(t, ts.addr), dialUnixSocket(t, ts)} {
		p.take([][2]string{{"ROLE", "*3\r\n$6\r\nmaster"}, {"CLUSTER SLOTS", "*1"}, {"SENTINEL MASTERS", "*1"}})
		if got := p.do("INFO"); !fsm.Match("*redis_mode:standalone*role:master*cluster_enabled:1*", got) {
			t.Error(got)
		}
	}
}

// TestGreetingOfLockUser checks that StackExchange.Redis without its library name is recognised although its user may not run CONFIG.
func TestGreetingOfLockUser(t *testing.T) {
	ts, _ := serveThree(t, Config{})
	dial(t, ts.addr).want("ACL SETUSER team on >pw +@lock ~team:*", "+OK\r\n")
	for _, setting := range []string{"slave-read-only", "replica-read-only"} {
		as(t, ts.addr, "team", "pw").take([][2]string{
			{"CLUSTER NODES", "$"}, {"CONFIG GET " + setting, "-NOPERM"}, {"SENTINEL MASTERS", "-ERR unknown command"}, {"CLUSTER NODES", "-" + errs.Cluster.Str},
		})
	}
}

func TestUnknownRedisMode(t *testing.T) {
	if _, err := New(newFake(t), Config{NodeID: "n1", RedisMode: "sentinel"}); err == nil {
		t.Error("the mode is accepted")
	}
}
