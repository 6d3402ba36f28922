package incident

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/tests/bubble"
)

// waiters describes the waiters outside the queues, and the value that RedfenceLockStuck reads.
func (w *world) waiters() string {
	var text strings.Builder
	locks := w.waits().Contention(w.t.Context(), model.Selection{Count: 9}, w.Users().Find(acl.Default))
	for _, c := range model.ParseContention(model.ContentionList(locks)) {
		for _, x := range c.Waiters {
			fmt.Fprintf(&text, "%s %s %v for %s%v, ", x.Name, x.How, x.Waited, c.Name, x.Wake)
		}
	}
	return fmt.Sprint(text.String(), "stuck ", w.metrics()["lock_oldest_wait_seconds"])
}

const token = "0123456789abcdef"

func TestPollers(t *testing.T) {
	polls := strings.Repeat("; b setnx k B; 900ms", 3) + "; b setnx k B"
	thrice := func(steps string) string { return strings.Repeat("; "+steps, 3) }
	for name, test := range map[string][2]string{
		"no lease":           {"a set k OWNER" + polls, "b polls 2.7s for k[], stuck 2.7"},
		"renewed string":     {"a nxlock k OWNER" + thrice("900ms; a renew k OWNER; b setnx k B"), "b polls 1.8s for k[], stuck 1.8"},
		"renewed by EXPIRE":  {"a nxlock k OWNER" + thrice("900ms; a expire k 1; b setnx k B"), "b polls 1.8s for k[], stuck 1.8"},
		"renewed hash":       {"a hlock k A" + thrice("900ms; a hrenew k A; b hlock k B"), "b polls 1.8s for k[], stuck 1.8"},
		"seats":              {"a@123 set k OWNER; b@123 setnx k B; 1s; b@123 setnx k B", "b polls 1s for k[], stuck 1"},
		"released before":    {"a set k 1; b setnx k 1; a del k; 1s; a set k 1" + polls, "b polls 2.7s for k[], stuck 2.7"},
		"new holder":         {"a set k OWNER" + polls + "; a del k; c setnx k C; 1s; b setnx k B", "b polls 1s for k[], stuck 1"},
		"fixed lease":        {"a set k OWNER ex 99" + polls, "b polls 2.7s for k[], stuck 0"},
		"SETNX, then EXPIRE": {"a setnx k OWNER; 5ms; a expire k 99" + polls, "b polls 2.7s for k[], stuck 0"},
		"standby":            {"a set leader OWNER; b setnx leader B; 1s; b setnx leader B", "b polls 1s for leader[], stuck 0"},
		"sliding window":     {"a set k OWNER" + thrice("2s; b setnx k B; b expire k 60"), "b polls 0s for k[], stuck 0"},
		"rate limit":         {"a admit k r1; a admit k r2" + thrice("2s; b admit k over; a zrem k r1; a admit k r1"), "b polls 0s for k[], stuck 0"},
		"empty bucket":       {"a admit k r1; 2s; a admit k r2" + thrice("2s; b admit k over"), "b polls 4s for k[], stuck 0"},
		"throttle":           {"a set k sent ex 99" + polls, "stuck 0"},
		"flag":               {"a set k done" + polls, "stuck 0"},
		"counter":            {"a set k 12345" + polls, "stuck 0"},
		"time":               {"a set k 2027-01-08T18:00:00.5Z" + polls, "stuck 0"},
		"one attempt":        {"a set k OWNER; b setnx k B; 1s", "stuck 0"},
		"scheduled attempts": {"a set k OWNER" + thrice("30s; b setnx k B"), "stuck 0"},
		"gave up":            {"a set k OWNER" + polls + "; 4s", "stuck 0"},
		"won":                {"a set k OWNER" + polls + "; a del k; b setnx k OWNER", "stuck 0"},
	} {
		bubble.Test(t, func(t *testing.T) {
			w := newWorld(t, Config{StandbyPrefixes: []string{"leader"}})
			w.play("1s; " + strings.ReplaceAll(test[0], "OWNER", token)) // lease time 0 stands for none
			if got := w.waiters(); got != test[1] {
				t.Errorf("%s: got %q, want %q", name, got, test[1])
			}
		})
	}
}

// TestPollerWithManyConnections: one process uses a pool, and another connects for each attempt, so that it is never looked up.
func TestPollerWithManyConnections(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, Config{})
		w.play("1s; a set k " + token)
		for i := range 40 {
			w.nodes[0].Processes.Add(fmt.Sprintf("pool%d 7 java app\n", i))
			for _, id := range []string{"pool", "once"} {
				w.send([]fsm.Client{{Origin: fmt.Sprint(id, i, " host unix")}}, fsm.Command{Args: []string{"setnx", "k", "B"}})
			}
			w.play("1s")
		}
		if got, want := w.waiters(), " polls 40s for k[],  polls 40s for k[], stuck 40"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestSleepers(t *testing.T) {
	const redisson, thread = "redisson_lock__channel:", ":0b5c3a52-6f0e-4a8e-9d55-3c1f6f1d2a77:"
	sleeps := func(waited, lock, channel string) string {
		return fmt.Sprintf("b subscribes %s for %s[PUBLISH %s 0], ", waited, lock, redisson+channel)
	}
	for name, test := range map[string]struct{ channels, steps, want string }{
		"Redisson":       {"{k}", "a set k A; 9s; b setnx k B; 1h", sleeps("2m0s", "k", "{k}") + "stuck 120"},
		"with braces":    {"{k}", "a set {k} A; 1h", sleeps("2m0s", "{k}", "{k}") + "stuck 120"},
		"after a break":  {"{k}", "a set k A; 1h; c lock.break k", sleeps("2m0s", "k", "{k}") + "stuck 120"},
		"changing hands": {"{k}", "a set k A; b setnx k B; 1h; a del k; c setnx k C; 1s; c del k", sleeps("1s", "k", "{k}") + "stuck 1"},
		"fair lock after a break": {
			"{k}" + thread + "7 {k}" + thread + "8", "a set k A; 1h; c lock.break k",
			sleeps("2m0s", "k", "{k}"+thread+"7") + sleeps("2m0s", "k", "{k}"+thread+"8") + "stuck 120",
		},
		"python-redis-lock": {
			"", "a set lock:k A; 1s; b setnx lock:k B; 2m; b setnx lock:k B; b blpop lock-signal:k 0; c blpop jobs 0; 5s",
			"b blocks 2m5s for lock:k[LPUSH lock-signal:k 1], stuck 125",
		},
	} {
		bubble.Test(t, func(t *testing.T) {
			w := newWorld(t, Config{})
			w.subs = []Subscription{{Channel: "news:{k}", Age: time.Hour}}
			for channel := range strings.FieldsSeq(test.channels) {
				w.subs = append(w.subs, Subscription{Channel: redisson + channel, Publish: "PUBLISH", Client: fsm.Client{Name: "b"}, Age: 2 * time.Minute})
			}
			w.play("1s; " + test.steps)
			if got := w.waiters(); got != test.want {
				t.Errorf("%s: got %q, want %q", name, got, test.want)
			}
		})
	}
}

func TestEndedWaits(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, Config{})
		w.play("a set throttle 1 px 2500; b setnx throttle 1; 1s; b setnx throttle 1; 2s; b setnx throttle 1")
		w.expectMetrics(map[string]float64{"lock_wait_seconds": 0})
		w.play("a set k A; b setnx k B; 1s; b setnx k B; 1s; a unlock k A; b setnx k B")
		w.expectMetrics(map[string]float64{"lock_wait_seconds": 2})
		w.play("1s; c setnx k C; 5s")
		for _, subscribed := range []time.Duration{0, 5 * time.Second} {
			w.nodes[0].Signalled(0, "redisson_lock__channel:{k}", func() time.Duration { return subscribed })
		}
		w.expectMetrics(map[string]float64{"lock_wait_seconds": 7})
		w.play("a set hot A" + strings.Repeat("; b setnx hot B; 3s; a del hot; a set hot A", 30) + "; 1s; a del hot; b setnx hot B")
		w.expectMetrics(map[string]float64{"lock_wait_seconds": 8})
	})
}

func TestProcessThatIsReportedLateIsSaved(t *testing.T) {
	cfg := Config{Dir: t.TempDir()}
	w := newWorld(t, cfg)
	w.send([]fsm.Client{{Origin: "id host unix"}}, fsm.Command{Args: []string{"set", "k", "A", "px", "5"}})
	w.play("1s")
	stopped := make(chan struct{})
	close(stopped)
	disk := Disk{Snapshots: func() uint64 { return 0 }, Space: func() (uint64, uint64, error) { return diskReserve, diskReserve, nil }}
	w.nodes[0].Save(disk, stopped)
	w.nodes[0].Processes.Add("id 7 php app\n")
	w.nodes[0].Save(disk, stopped)
	w.nodes[0] = New(w.nodes[0].cfg)
	if got := w.history(lockK).Incidents[0].Holder.Origin.Describe(); got != "php (pid 7) on host" {
		t.Errorf("after a restart the holder is %q", got)
	}
}

func TestSymfonysProbeIsNoLock(t *testing.T) {
	w := newWorld(t, Config{})
	w.play("a set symfony_check_support_time 1 px 1; a set app:symfony_check_support_time 1 px 1; a set k A px 1; 1s")
	if h := w.history(model.Selection{User: acl.Default, Count: 9}); len(h.Incidents) != 1 || h.Incidents[0].Name != "k" {
		t.Errorf("%+v", h.Incidents)
	}
	w.expectMetrics(map[string]float64{"lock_acquires_total": 1})
}
