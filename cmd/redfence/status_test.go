package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
)

// TestStatusWarnsAtMaxClients fills each node in turn, and asks the others. An operator can also ask the full one.
func TestStatusWarnsAtMaxClients(t *testing.T) {
	c := redfencetest.Start(t, 3, func(cfg *node.Config) { cfg.MaxClients = 20 })
	admin := redis.NewClient(&redis.Options{Addr: c.Addr()})
	defer admin.Close()
	if err := admin.Do(t.Context(), "ACL", "SETUSER", "probe", "on", ">pw", "+redfence|status").Err(); err != nil {
		t.Fatal(err)
	}
	for _, full := range c.Nodes {
		leaky := redis.NewClient(&redis.Options{Addr: full.Addr, PoolSize: 30, MaxRetries: -1})
		for range 25 {
			leaky.Conn().Ping(t.Context())
		}
		for _, asked := range c.Nodes {
			for _, login := range []string{"", "probe:pw@"} {
				for _, command := range []string{"status", "cluster status"} {
					if asked == full && login != "" {
						continue
					}
					warns := func(out string) bool {
						return strings.Contains(out, "warning: "+full.ID+" has ") && strings.Count(out, "refuses new clients") == 1
					}
					got := retry(func() (string, bool) {
						out := output(t, append(strings.Fields(command), "--addr", "redis://"+login+asked.Addr)...)
						return out, warns(out)
					})
					if !warns(got) {
						t.Fatalf("%s of %s%s while %s is full:\n%s", command, login, asked.ID, full.ID, got)
					}
				}
			}
		}
		leaky.Close()
		retry(func() (string, bool) {
			return "", !strings.Contains(output(t, "status", "--addr", full.Addr), "maxclients")
		})
	}
}

// TestStatusSaysWhyNothingIsGranted asks each node of a healthy cluster, as a user that may read nothing but the status.
func TestStatusSaysWhyNothingIsGranted(t *testing.T) {
	c := redfencetest.Start(t, 3, func(cfg *node.Config) { cfg.MaxMemory = 1 << 20 })
	var masters []*redis.Client
	for _, n := range c.Nodes {
		master := redis.NewClient(&redis.Options{Addr: n.Addr, ClientName: "worker-7"})
		defer master.Close()
		masters = append(masters, master)
	}
	if err := masters[0].Do(t.Context(), "ACL", "SETUSER", "probe", "on", "nopass", "+redfence|status").Err(); err != nil {
		t.Fatal(err)
	}
	if got := expect(t, exit.OK, "status --addr "+c.Addr()); strings.Contains(got, "maxmemory") || strings.Contains(got, "Redlock") {
		t.Errorf("a warning without a cause:\n%s", got)
	}
	for _, master := range masters {
		master.SetNX(t.Context(), "payroll", "alice", time.Hour)
	}
	for size := 1 << 19; size > 0; size /= 2 {
		masters[0].Set(t.Context(), fmt.Sprint("cache:", size), strings.Repeat("x", size), 0)
	}
	if err := masters[0].SetNX(t.Context(), "another door", "alice", time.Hour).Err(); !redis.HasErrorPrefix(err, "OOM") {
		t.Fatalf("a new lock got %v", err)
	}
	for _, n := range c.Nodes {
		for _, command := range []string{"status", "cluster status"} {
			line := command + " --user probe --addr " + n.Addr
			seats := strings.Join(c.Seats(), ", ")
			retry(func() (string, bool) { return "", strings.Contains(expect(t, exit.OK, line), seats) })
			got := expect(t, exit.OK, line, "100% of --maxmemory 1mb", "redfence top --addr "+n.Addr, "worker-7", seats)
			if strings.Contains(got, "payroll") {
				t.Errorf("%s shows the name of a key:\n%s", line, got)
			}
			if got := expect(t, exit.OK, line+" --check"); got != "" {
				t.Errorf("%s --check prints %q", line, got)
			}
		}
	}
}
