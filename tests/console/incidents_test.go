package console_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

func namedClient(t *testing.T, node *process.Node, name string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: node.Client, ClientName: name, ReadTimeout: process.Wait})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// fillIncidents gives a lock an expiry, an overrun, a refusal, a break and a delete, in this order. It is free afterwards.
func fillIncidents(t *testing.T, node *process.Node, lock string) {
	t.Helper()
	slow, next, stranger := namedClient(t, node, "slow-job"), namedClient(t, node, "next-job"), namedClient(t, node, "cleanup-job")
	command(t, slow, "LOCK.ACQUIRE", lock, "owner-1", 1000)
	command(t, next, "LOCK.ACQUIRE", lock, "owner-2", 600_000, "WAIT", 60_000)
	command(t, slow, "LOCK.RELEASE", lock, "owner-1")
	err := namedClient(t, node, "<img>poller").Do(t.Context(), "SET", lock, "owner-3", "NX", "PX", 600_000).Err()
	if !errors.Is(err, redis.Nil) {
		t.Fatalf("SET NX of a held lock: %v", err)
	}
	command(t, stranger, "LOCK.BREAK", lock)
	command(t, next, "SET", lock, "owner-4", "NX", "PX", 600_000)
	command(t, stranger, "DEL", lock)
}

// partMatches waits until the text of a part of the page matches a regular expression.
func (b *tab) partMatches(id, pattern string) {
	b.t.Helper()
	b.until(id+" matches "+pattern, `new RegExp(`+strconv.Quote(pattern)+`, "s").test(document.getElementById("`+id+`").innerText)`)
}

// TestIncidents checks that a follower's open page gets the incidents of a lock, also while another node is silent.
func TestIncidents(t *testing.T) {
	t.Parallel()
	cluster := process.Start(t, 3)
	leader, lock := cluster.Leader(), strings.Join(hostileNames[:7], "")
	followers := cluster.Others(leader)
	b := openTab(t, followers[0])
	b.open(lockPage(lock))
	b.says("Incidents")
	fillIncidents(t, leader, lock)
	b.partMatches("incidents", "delete.*by cleanup-job.*break.*by cleanup-job.*overrun.*slow-job.*overlap of .* with next-job.*expire.*later by next-job")
	b.partMatches("polling", "1 acquire was refused.*<img>poller")
	b.partMatches("timeline", `deleted\s+by cleanup-job`)
	b.partMatches("events", `delete\s+by cleanup-job`)
	b.harmless()

	followers[1].Stop()
	defer followers[1].Continue()
	b.open("/")
	b.partMatches("incidents", "delete.*break.*overrun.*Only 2 of 3 nodes answered")
	b.partMatches("contended", "<img src")
	b.harmless()
	if got := b.troubles(); got != nil {
		t.Errorf("the browser reports:\n%s", strings.Join(got, "\n"))
	}
}

// TestIncidentsOfUsers checks that a user sees only the incidents and the contention of its keys, and only with the commands.
func TestIncidentsOfUsers(t *testing.T) {
	t.Parallel()
	node := process.Start(t, 1).Nodes[0]
	fillIncidents(t, node, "team:job")
	fillIncidents(t, node, "pay:run")
	admin := node.Redis()
	send(t, admin, "ACL SETUSER team on >secret ~team:* +@all")
	send(t, admin, "ACL SETUSER default >other")
	b := openTab(t, node)
	b.login("team", "secret", lockPage("pay:run"))
	b.says("not available: your user needs permission")
	b.silent("-job")
	b.silent("poller")
	b.login("team", "secret", "/")
	b.partMatches("incidents", "team:job.*team:job.*team:job")
	b.partMatches("contended", "team:job")
	b.silent("pay:run")
	send(t, admin, "ACL SETUSER team -lock.history")
	b.says("needs permission for LOCK.HISTORY")
	b.says("Most contended locks")
	send(t, admin, "ACL SETUSER team -lock.contention")
	b.silent("team:job")
}
