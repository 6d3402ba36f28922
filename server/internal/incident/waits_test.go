package incident

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/model"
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
	for name, test := range map[string][2]string{
		"no lease":            {"a set k A; 1s" + polls, "b polls 2.7s for k[], stuck 2.7"},
		"renewed string":      {"a nxlock k A" + strings.Repeat("; 900ms; a renew k A; b setnx k B", 3), "b polls 1.8s for k[], stuck 1.8"},
		"renewed hash":        {"a hlock k A" + strings.Repeat("; 900ms; a hrenew k A; b hlock k B", 3), "b polls 1.8s for k[], stuck 1.8"},
		"seats":               {"a@123 set k A; 1s; b@123 setnx k B; 1s; b@123 setnx k B", "b polls 1s for k[], stuck 1"},
		"fixed lease":         {"a set k " + token + " ex 99; 1s" + polls, "b polls 2.7s for k[], stuck 0"},
		"throttle":            {"a set k sent ex 99; 1s" + polls, "stuck 0"},
		"SETNX, then EXPIRE":  {"a setnx k sent; 5ms; a expire k 99" + polls, "stuck 0"},
		"released before":     {"a set k 1; b setnx k 1; a del k; 1s; a set k 1" + polls, "b polls 2.7s for k[], stuck 2.7"},
		"counter":             {"a set k 12345; 1s" + polls, "stuck 0"},
		"one attempt":         {"a set k A; b setnx k B; 1s", "stuck 0"},
		"scheduled attempts":  {"a set k A; b setnx k B; 30s; b setnx k B; 30s; b setnx k B", "stuck 0"},
		"gave up":             {"a set k A; 1s" + polls + "; 4s", "stuck 0"},
		"won":                 {"a set k A; 1s" + polls + "; a del k; b setnx k B", "stuck 0"},
		"new holder":          {"a set k A; 1s" + polls + "; a del k; c setnx k C; 1s; b setnx k B", "b polls 1s for k[], stuck 1"},
		"sliding rate limit":  {"a admit k r1; a admit k r2" + strings.Repeat("; 2s; b admit k over; a admit k r1; a zrem k r1; a admit k r1", 3), "b polls 0s for k[], stuck 0"},
		"standby of election": {"1s; a set leader A; b setnx leader B; 1s; b setnx leader B", "b polls 1s for leader[], stuck 0"},
	} {
		bubble.Test(t, func(t *testing.T) {
			w := newWorld(t, Config{StandbyPrefixes: []string{"leader"}})
			w.play(test[0])
			if got := w.waiters(); got != test[1] {
				t.Errorf("%s: got %q, want %q", name, got, test[1])
			}
		})
	}
}

func TestSleepers(t *testing.T) {
	const channel = "redisson_lock__channel:"
	for name, test := range map[string]struct{ channel, steps, want string }{
		"Redisson":       {channel + "{k}", "a set k A; 9s; b hlock j B; b setnx k B; 2m", "b subscribes 2m0s for k[PUBLISH " + channel + "{k} 0], stuck 120"},
		"with braces":    {channel + "{k}", "a set {k} A; b setnx {k} B; 2m", "b subscribes 2m0s for {k}[PUBLISH " + channel + "{k} 0], stuck 120"},
		"fair lock":      {channel + "{k}:id:7", "a set k A; b setnx k B; 2m", "b subscribes 2m0s for k[PUBLISH " + channel + "{k}:id:7 0], stuck 120"},
		"after a break":  {channel + "{k}", "a set k A; 1s; b setnx k B; 2m; c lock.break k", "b subscribes 2m0s for k[PUBLISH " + channel + "{k} 0], stuck 120"},
		"changing hands": {channel + "{k}", "a set k A; b setnx k B; 2m; a del k; c setnx k C; 1s; c del k", "b subscribes 1s for k[PUBLISH " + channel + "{k} 0], stuck 1"},
		"other channel":  {"news:{k}", "a set k A; b setnx k B; 2m", "stuck 0"},
		"python-redis-lock": {
			"", "a set lock:k A; 1s; b setnx lock:k B; 2m; b setnx lock:k B; b blpop lock-signal:k 0; c blpop jobs 0; 5s",
			"b blocks 2m5s for lock:k[LPUSH lock-signal:k 1], stuck 125",
		},
	} {
		bubble.Test(t, func(t *testing.T) {
			w := newWorld(t, Config{})
			w.subs = []Subscription{{Channel: test.channel, Publish: "PUBLISH", Client: fsm.Client{Name: "b"}}}
			w.play("1s; " + test.steps) // lease time 0 stands for none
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
		for _, subscribed := range []bool{false, true} {
			w.nodes[0].Signalled(0, "redisson_lock__channel:{k}", func() bool { return subscribed })
		}
		w.expectMetrics(map[string]float64{"lock_wait_seconds": 7})
	})
}

func TestSymfonysProbeIsNoLock(t *testing.T) {
	w := newWorld(t, Config{})
	w.play("a set symfony_check_support_time 1 px 1; a set app:symfony_check_support_time 1 px 1; a set k A px 1; 1s")
	if h := w.history(model.Selection{User: acl.Default, Count: 9}); len(h.Incidents) != 1 || h.Incidents[0].Name != "k" {
		t.Errorf("%+v", h.Incidents)
	}
	w.expectMetrics(map[string]float64{"lock_acquires_total": 1})
}
