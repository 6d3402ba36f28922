package process_test

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

var neighborTime = flag.Duration("neighbors", 0, "run each noisy neighbor for so long, at 2 and 30 ms between the nodes; 0 runs all at once, briefly")

const (
	quietUsers    = 50
	shortLease    = 2 * time.Second
	renewalPeriod = shortLease / 3
)

// TestNoisyNeighbors checks that users with short leases keep their locks and subscriptions beside users with ordinary bugs, and logs how
// many entries their renewals wait for.
//
// docs/performance.md#noisy-neighbors has the results.
func TestNoisyNeighbors(t *testing.T) {
	if *neighborTime == 0 { // on a machine that may be busy: only the entries count
		liveBeside(t, neighbors, 30*time.Millisecond, 2*shortLease, process.Wait)
		return
	}
	for _, roundTrip := range []time.Duration{2 * time.Millisecond, 30 * time.Millisecond} {
		t.Run(fmt.Sprint(roundTrip, "/none"), func(t *testing.T) { liveBeside(t, nil, roundTrip, *neighborTime, shortLease) })
		for _, n := range slices.Concat(neighbors, endlessScripts) {
			t.Run(fmt.Sprint(roundTrip, "/", n.user), func(t *testing.T) { liveBeside(t, []neighbor{n}, roundTrip, *neighborTime, shortLease) })
		}
		t.Run(fmt.Sprint(roundTrip, "/all"), func(t *testing.T) { liveBeside(t, neighbors, roundTrip, *neighborTime, shortLease) })
	}
}

func liveBeside(t *testing.T, noisy []neighbor, roundTrip, duration, lease time.Duration) {
	c, network := process.StartApart(t, 3, "--maxmemory", "64mb", "--maxclients", "500")
	defineUsers(t, c, noisy)
	network.SetRoundTrip(roundTrip)
	quiet := make([]*quietUser, quietUsers)
	var starting, renewing sync.WaitGroup
	for i := range quiet {
		quiet[i] = &quietUser{name: quietName(i), node: c.Nodes[i%3], way: i / 3 % 3, lease: lease}
		starting.Go(func() { quiet[i].start(t) })
	}
	starting.Wait()
	if t.Failed() {
		return
	}
	leader := c.Leader()
	ctx, stop := context.WithCancel(t.Context())
	for i, u := range quiet {
		renewing.Go(func() { u.renew(ctx, t, renewalPeriod*time.Duration(i)/quietUsers) })
	}
	runNeighbors(t, c, noisy, duration)
	stop()
	renewing.Wait()
	var atLeader, atFollowers []renewal
	for _, u := range quiet {
		u.checkSubscriber(t)
		if u.node == leader {
			atLeader = append(atLeader, u.renewals...)
		} else {
			atFollowers = append(atFollowers, u.renewals...)
		}
	}
	checkRenewals(t, "at the leader", atLeader, roundTrip)
	checkRenewals(t, "at followers", atFollowers, roundTrip)
}

func quietName(i int) string { return "quiet" + strconv.Itoa(i) }

// defineUsers creates all users. Only among several neighbors has the one that leaks keys a quota: the others need memory for their bugs.
func defineUsers(t *testing.T, c *process.Cluster, noisy []neighbor) {
	pipe := c.Leader().Redis().Pipeline()
	define := func(user string) {
		pipe.Do(t.Context(), anys(fmt.Sprintf("ACL SETUSER %[1]s on >secret ~%[1]s:* &%[1]s:* +@lock +@read +info", user))...)
	}
	for i := range quietUsers {
		define(quietName(i))
	}
	for _, n := range noisy {
		define(n.user)
	}
	if len(noisy) > 1 {
		pipe.Do(t.Context(), "ACL", "SETUSER", "keys", "maxmemory=8mb")
	}
	_, err := pipe.Exec(t.Context())
	check(t, err)
}

// connect returns one connection of a user, which is open if the test has not failed.
func connect(t *testing.T, n *process.Node, user string) *redis.Client {
	c := redis.NewClient(&redis.Options{
		Addr: n.Client, Username: user, Password: "secret", PoolSize: 1, MaxRetries: -1, DisableIdentity: true,
		ReadTimeout: process.Wait, WriteTimeout: process.Wait,
	})
	t.Cleanup(func() { check(t, c.Close()) })
	if err := c.Ping(t.Context()).Err(); err != nil {
		t.Errorf("%s: %v", user, err)
	}
	return c
}

// quietUser holds one lock and watches its own names.
type quietUser struct {
	name       string
	node       *process.Node
	way        int // index of its command in renewalCommand
	lease      time.Duration
	conn       *redis.Client
	sha        string
	subscriber net.Conn
	renewals   []renewal
}

// renewal is how long a renewal took, and how many entries its node saw committed meanwhile.
type renewal struct {
	took    time.Duration
	entries int
}

func (u *quietUser) start(t *testing.T) {
	u.conn = connect(t, u.node, u.name)
	var err error
	u.subscriber, err = net.Dial("tcp", u.node.Client)
	if err != nil {
		t.Error(err)
		return
	}
	t.Cleanup(func() { check(t, u.subscriber.Close()) })
	_, err = fmt.Fprintf(u.subscriber, "AUTH %[1]s secret\r\nLOCK.WATCH %[1]s:*\r\n", u.name)
	if err != nil {
		t.Error(err)
	}
	write := []string{"return 0", "return redis.call('pexpire', KEYS[1], ARGV[2])", "redis.call('set', KEYS[1], ARGV[1], 'px', ARGV[2]) return 1"}[u.way]
	u.sha, err = u.conn.ScriptLoad(t.Context(), "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end "+write+" -- "+u.name).Result()
	if err != nil {
		t.Error(err)
	}
	// The first renewal shortens this lease.
	err = u.conn.Do(t.Context(), "SET", u.name+":lock", "owner", "NX", "PX", process.Wait.Milliseconds()).Err()
	if err != nil {
		t.Error(err)
	}
}

func (u *quietUser) renewalCommand() []any {
	if u.way == 0 {
		return []any{"LOCK.EXTEND", u.name + ":lock", "owner", u.lease.Milliseconds()}
	}
	return []any{"EVALSHA", u.sha, 1, u.name + ":lock", "owner", u.lease.Milliseconds()}
}

// renew renews the lease from first on and until ctx ends.
func (u *quietUser) renew(ctx context.Context, t *testing.T, first time.Duration) {
	for next := time.After(first); ; {
		select {
		case <-ctx.Done():
			return
		case <-next:
		}
		next = time.After(renewalPeriod)
		began, pipe := time.Now(), u.conn.Pipeline()
		before, renewed, after := pipe.Info(t.Context(), "replication"), pipe.Do(t.Context(), u.renewalCommand()...), pipe.Info(t.Context(), "replication")
		if _, err := pipe.Exec(t.Context()); err != nil || renewed.Val() != int64(1) {
			t.Errorf("%s has lost its lock: %v, %v after %v", u.name, renewed, err, time.Since(began))
			return
		}
		u.renewals = append(u.renewals, renewal{time.Since(began), commitIndex(t, after.Val()) - commitIndex(t, before.Val())})
	}
}

func commitIndex(t *testing.T, info string) int {
	_, rest, _ := strings.Cut(info, "master_repl_offset:")
	text, _, _ := strings.Cut(rest, "\r\n")
	index, err := strconv.Atoi(text)
	if err != nil {
		t.Error(err)
	}
	return index
}

// checkSubscriber checks that the connection that watches the user's locks is still subscribed.
func (u *quietUser) checkSubscriber(t *testing.T) {
	_, err := fmt.Fprint(u.subscriber, "PING\r\n")
	check(t, err, u.subscriber.SetReadDeadline(time.Now().Add(process.Wait)))
	for lines := bufio.NewScanner(u.subscriber); lines.Scan(); {
		if lines.Text() == "pong" { // a connection without subscriptions gets +PONG
			return
		}
	}
	t.Errorf("the subscriber of %s was closed", u.name)
}

// checkRenewals logs the waits, and fails if the median is more than 4 entries. The slowest ones depend on the machine's scheduler.
// Entries that overlap on the network don't wait for each other, so at most one counts for each round trip.
func checkRenewals(t *testing.T, where string, renewals []renewal, roundTrip time.Duration) {
	if len(renewals) == 0 {
		t.Fatalf("no renewal %s", where)
	}
	var entries []int
	var took []time.Duration
	for _, r := range renewals {
		entries, took = append(entries, min(r.entries, int(r.took/roundTrip))), append(took, r.took.Round(time.Millisecond))
	}
	slices.Sort(entries)
	slices.Sort(took)
	median, p99, last := len(took)/2, len(took)*99/100, len(took)-1
	t.Logf("%d renewals %s; median, p99 and slowest: %d, %d and %d entries, %v, %v and %v", len(took), where,
		entries[median], entries[p99], entries[last], took[median], took[p99], took[last])
	if entries[median] > 4 {
		t.Errorf("the median renewal %s waits for %d entries", where, entries[median])
	}
}
