package console_test

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestConsole opens the pages of a cluster with locks of every kind.
func TestConsole(t *testing.T) {
	cluster := process.Start(t, 3)
	fill(t, cluster)
	for name, test := range map[string]func(*testing.T, *process.Cluster){
		"Pages": pages, "Updates": updates, "HoldersOnFollower": holdersOnFollower, "Lease": lease,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, cluster)
		})
	}
}

// send sends a command, of words that are separated by one blank, and returns its reply.
func send(t *testing.T, client *redis.Client, words string) any {
	t.Helper()
	var args []any
	for _, word := range strings.Split(words, " ") {
		args = append(args, word)
	}
	return command(t, client, args...)
}

func command(t *testing.T, client *redis.Client, args ...any) any {
	t.Helper()
	got, err := client.Do(t.Context(), args...).Result()
	if err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return got
}

// fill takes locks of every kind.
func fill(t *testing.T, cluster *process.Cluster) {
	t.Helper()
	client := cluster.Nodes[0].Redis()
	send(t, client, "CLIENT SETNAME billing")
	command(t, client, "LOCK.ACQUIRE", "invoices:2026", "worker-17", 600_000, "NOTE", "nightly run of the invoices")
	send(t, client, "SET cron:cleanup 6f1c9f0a-6f0e-4b0e-8d6b-0d1f4f3b2a11 NX PX 3600000")
	send(t, client, "SET imports:open forgotten NX")
	send(t, client, "LOCK.ACQUIRE reports reader-1 600000 SHARED")
	send(t, client, "LOCK.ACQUIRE reports reader-2 600000 SHARED")
	send(t, client, "LOCK.ACQUIRE uploads slot-1 600000 PERMITS 3")
	id := send(t, client, "SESSION.OPEN 600000 NAME scheduler")
	command(t, client, "LOCK.ACQUIRE", "shard:7", "scheduler-1", 0, "SESSION", id)
	send(t, client, "LOCK.ACQUIRE shard:8 scheduler-1 600000 DELAY 5000")
	for _, seat := range cluster.Nodes[0].Seats[:2] {
		voter := process.NewClient(seat)
		send(t, voter, "SET redlock:stock 0c5cb2b8 NX PX 600000")
		voter.Close()
	}
	command(t, client, "LOCK.ACQUIRE", "checksum", strings.Repeat("0123456789abcdef", 4), 600_000)
	fillDeadlock(t, client, "account:")
	fillHistory(t, client)
	fillIncidents(t, cluster.Nodes[0], "payroll")
	waiting := redis.NewClient(&redis.Options{Addr: cluster.Nodes[1].Client, ReadTimeout: -1, MaxRetries: -1})
	t.Cleanup(func() { waiting.Close() })
	// It gets nothing until the test ends.
	go waiting.Do(context.Background(), "LOCK.ACQUIRE", "invoices:2026", "worker-18", 60_000, "WAIT", 600_000)
	process.Until(t, "a client waits", func() bool { return strings.Contains(lockInfo(t, client, "invoices:2026"), "worker-18") })
}

// another returns a client with the address and the login of c. It has a name and a database, and its commands may block.
func another(t *testing.T, c *redis.Client, name string, db int) *redis.Client {
	o := c.Options()
	other := redis.NewClient(&redis.Options{Addr: o.Addr, Username: o.Username, Password: o.Password, ClientName: name, DB: db, ReadTimeout: -1, MaxRetries: -1})
	t.Cleanup(func() { other.Close() })
	return other
}

// fillDeadlock makes the holders of two locks, whose names are a prefix and a or b, wait for each other.
func fillDeadlock(t *testing.T, client *redis.Client, prefix string) {
	t.Helper()
	for _, lock := range []string{"a", "b"} {
		command(t, another(t, client, "transfer-"+lock, 0), "LOCK.ACQUIRE", prefix+lock, prefix+"owner-"+lock, 600_000)
	}
	for own, wanted := range map[string]string{"a": "b", "b": "a"} {
		go another(t, client, "", 0).Do(context.Background(), "LOCK.ACQUIRE", prefix+wanted, prefix+"owner-"+own, 600_000, "WAIT", 600_000)
	}
}

// fillHistory gives the lock "deploy" a holder with each outcome.
func fillHistory(t *testing.T, client *redis.Client) {
	t.Helper()
	send(t, client, "LOCK.ACQUIRE deploy run-41 600000")
	send(t, client, "LOCK.RELEASE deploy run-41")
	send(t, client, "LOCK.ACQUIRE deploy run-42 500")
	send(t, client, "LOCK.ACQUIRE deploy run-43 600000 WAIT 60000")
	send(t, client, "LOCK.BREAK deploy")
	send(t, client, "LOCK.ACQUIRE deploy run-44 600000")
}

// holdersOnFollower checks that an open page of a follower names the client of a past holder. The follower gets the events from the
// leader first, without the client.
func holdersOnFollower(t *testing.T, cluster *process.Cluster) {
	leader := cluster.Leader()
	b := openTab(t, cluster.Others(leader)[1])
	b.open(lockPage("follower:door"))
	b.says("No holder appears")
	client := redis.NewClient(&redis.Options{Addr: leader.Client, ClientName: "importer"})
	defer func() { _ = client.Close() }()
	// The first grant shows that the page receives updates.
	for _, owner := range []string{"first", "second"} {
		send(t, client, "LOCK.ACQUIRE follower:door "+owner+" 600000")
		send(t, client, "LOCK.RELEASE follower:door "+owner)
		b.says("This lock is free", "importer\nowner "+owner)
	}
	b.silent("unknown client")
}

// lockInfo returns what LOCK.INFO says of a lock, "" if it is free.
func lockInfo(t *testing.T, client *redis.Client, name string) string {
	t.Helper()
	text, err := client.Do(t.Context(), "LOCK.INFO", name).Result()
	if err == redis.Nil {
		return ""
	} else if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(text)
}

func lockPage(name string) string { return "/?lock=" + url.QueryEscape(name) }

// updates: an open page shows a lock that a client takes, and its end. What a person has typed stays, and so does the focus.
func updates(t *testing.T, cluster *process.Cluster) {
	client := cluster.Nodes[0].Redis()
	b := openTab(t, cluster.Nodes[2])
	b.open("/")
	b.says("invoices:2026")
	b.do(chromedp.Focus(chromedp.CSS("#match")))
	b.keys("inv")
	value[bool](b, `document.querySelector("#match").setSelectionRange(1, 2), window.untouched = true`)
	send(t, client, "SET update:door alice NX PX 60000")
	b.says("update:door", "alice")
	send(t, client, "DELIFEQ update:door alice")
	b.silent("update:door")
	b.keys("X")
	if got := value[string](b, `document.activeElement.id + " " + document.activeElement.value`); got != "match iXv" {
		t.Errorf("after the updates the focus and its text are %q, want those of the search field, match iXv", got)
	}
	if !value[bool](b, "window.untouched === true") {
		t.Error("the page was loaded again")
	}
	if got := b.troubles(); got != nil {
		t.Errorf("the browser reports:\n%s", strings.Join(got, "\n"))
	}
}
