package incident

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/tests/bubble"
)

const (
	expired   = "a set k A nx px 1000; 1s; "
	takenOver = expired + "1s; b set k B nx px 9000; 2s; "
	onSeats   = "a@123 set k A nx px 1000; 1s; 1s; b@123 set k B nx px 9000; 2s; "
	overlap   = "a 3s late, 2s with b"
)

func TestIncidents(t *testing.T) {
	expectStories(t, map[string][2]string{
		"late release":         {takenOver + "a unlock k A", overlap},
		"late extend":          {takenOver + "a renew k A", overlap},
		"LOCK.RELEASE":         {takenOver + "a lock.release k A", overlap},
		"LOCK.EXTEND":          {takenOver + "a lock.extend k A 5", overlap},
		"DELEX":                {takenOver + "a delex k IFEQ A", overlap},
		"DELIFEQ":              {takenOver + "a delifeq k A", overlap},
		"SET IFEQ":             {takenOver + "a set k A px 5 IFEQ A", overlap},
		"SET XX":               {takenOver + "a set k A xx px 5000; 1s; a set k A xx px 5000; a unlock k A", overlap},
		"SET XX on seats":      {onSeats + "a@123 set k A xx px 5000", overlap},
		"SET XX without a key": {expired + "1s; a set k A px 5 XX", "a 1s late"},
		"SET XX in time":       {expired + "a set k A nx px 1000; a set k A xx px 1000", ""},
		"release with EXISTS":  {takenOver + "a careful k A", overlap},
		"repeated release":     {"a nxlock j A; a unlock j A;" + takenOver + "a unlock k A; 1s; a unlock k A", overlap},
		"session closed later": {"a session.open 1000; a lock.acquire k A 0 session 1; 2s; a lock.release k A; 1s; a session.close 1", "a 1s late"},
		"no rival":             {expired + "1s; a unlock k A", "a 1s late"},
		"extend, then release": {expired + "a renew k A; 1s; b set k B; 2s; a unlock k A", overlap},
		"the rival has left":   {takenOver + "b unlock k B; c set k C; 1s; a unlock k A", "a 4s late, 2s with b"},
		"two overruns":         {takenOver + "7s; 1s; b unlock k B; a unlock k A", "b 1s late; a 11s late, 10s with b"},
		"hash":                 {"a hlock k A; 1s; 1s; b hlock k B; 2s; a hunlock k A", overlap},
		"sorted set":           {"a zadd k 1 A; a pexpire k 1000; 1s; 1s; b zadd k 1 B; 2s; a zrem k A", overlap},
		"seats":                {onSeats + "a@123 unlock k A", overlap},
		"seats, one down":      {onSeats + "a@23 unlock k A", overlap},
		"session":              {"a session.open 1000; a lock.acquire k A 0 session 1; 1s; 1s; b set k B; 2s; a session.keepalive 1", overlap},
		"readers":              {"a lock.acquire k A 1000 shared; 1s; b lock.acquire k B 9000 shared; 1s; a lock.release k A", "a 1s late"},
		"permits":              {"a lock.acquire k A 1000 permits 1; 1s; 1s; b lock.acquire k B 9000 permits 1; 2s; a lock.release k A", overlap},

		"renewal retakes":         {takenOver + "b unlock k B; 1s; a retake k A; a unlock k A; 1s; a unlock k A", "a 4s late, 2s with b"},
		"renewal retakes seats":   {onSeats + "b@123 unlock k B; a@123 retake k A; a@123 unlock k A", overlap},
		"after a retake":          {"c retake j C;" + takenOver + "a retake k A; 1s; a unlock k A", "a 4s late, 3s with b"},
		"after a retake of seats": {"c@3 retake j C;" + onSeats + "a@123 retake k A", overlap},
		"acquired by a script":    {"c retake j C; a nxlock k A; 1s; 1s; b set k B; 2s; a retake k A", overlap},
		"retake without a rival":  {expired + "1s; a retake k A; a unlock k A", ""},
		"owner is reused":         {"a retake k A; a retake k A; 1s; b retake k B; a retake k A; b unlock k B; a retake k A", ""},
		"TTL in the script":       {"a retake k A; 1s; b retake k B; 1s; a relock k A", ""},
		"standby polls":           {"c retake j C;" + takenOver + "a retake k A; 1s; a retake k A; b unlock k B; a retake k A", overlap},
		"key was copied":          {"copier set k A px 1000; 1s; b retake k B; a retake k A", ""},

		"left to expire":         {takenOver + "b unlock k B", ""},
		"released twice":         {"a nxlock k A; a unlock k A; 2s; a unlock k A", ""},
		"another owner":          {takenOver + "a unlock k C", ""},
		"only a check":           {takenOver + "a holds k A; a lock.token k A", ""},
		"acquired again":         {expired + "a nxlock k A; a unlock k A; a unlock k A", ""},
		"refused, and cleans up": {onSeats + "a@123 set k A nx; a@123 unlock k A", ""},
		"queued, and cleans up":  {takenOver + "a lock.acquire k A 5 wait 5; a lock.cancel k A; a lock.release k A", ""},
		"refused by a script":    {"a hlock k A; 1s; b hlock k B; a hlock k A", ""},
		"new script with NX":     {takenOver + "a nxlock k A", ""},
		"new script with EXISTS": {takenOver + "a probe k A", ""},
		"script that re-enters":  {"a hlock k A; a reenter k A; 1s; b hlock k B; a reenter k A", ""},
		"stale vote":             {"a@123 nxlock k A; a@12 unlock k A; 2s; a@3 unlock k A", ""},
		"no majority":            {"a@1 nxlock k A; 2s; a@123 unlock k A", ""},
		"late on one seat":       {onSeats + "a@3 unlock k A", ""},
		"counter":                {"a incr k; a pexpire k 5; 1s; a renew k 1", ""},
		"the next day":           {expired + "25h; a unlock k A", ""},
	})
}

func TestDeletes(t *testing.T) {
	expectStories(t, map[string][2]string{
		"stranger":           {"a nxlock k A; b del k", "delete by b"},
		"stranger on seats":  {"a@123 nxlock k A; b@123 unlink k", "delete by b"},
		"stranger, hash":     {"a hlock k A; b del k", "delete by b"},
		"break and flush":    {"a nxlock k A; b lock.break k; a set x 1; c flushall", "break by b; flush by c"},
		"another connection": {"a nxlock k A; a del k", ""},
		"handed over":        {"a nxlock k A; b unlock k A", ""},
		"last reader":        {"a hset k mode read B 1; a pexpire k 1000; b hunlock k B", ""},
		"queue":              {"a rpush k job; a pexpire k 1000; b lpop k", ""},

		"another host":        {"10.0.0.1: nxlock k A; 10.0.0.2: del k", "delete by "},
		"another host, seats": {"[fd00::1]:@123 nxlock k A; [fd00::2]:@123 del k", "delete by "},
		"another host, hash":  {"10.0.0.1: hlock k A; 10.0.0.2: unlink k", "delete by "},
		"host with the owner": {"10.0.0.1: nxlock k A; 10.0.0.2: unlock k A", ""},
		"pool":                {"10.0.0.1: nxlock k A; 10.0.0.1: del k", ""},
		"loopback":            {"10.0.0.1: nxlock k A; 127.0.0.1: del k", ""},
		"dual stack":          {"10.0.0.1: nxlock k A; [fd00::1]: del k", ""},
		"unix socket":         {"/run/redfence: nxlock k A; 10.0.0.1: del k", ""},
		"shared data":         {"10.0.0.1: set k A; 10.0.0.2: del k", ""},
		"pruned":              {"10.0.0.1: zadd k 1 A; a pexpire k 1000; 10.0.0.2: zremrangebyscore k 0 5", ""},
	})
}

// expectStories plays the steps of each case, and checks its story and the counters.
func expectStories(t *testing.T, cases map[string][2]string) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, Config{})
			w.play(c[0])
			if w.story() != c[1] {
				t.Errorf("got %q, want %q", w.story(), c[1])
			}
			w.expectMetrics(map[string]float64{
				"lock_overruns_total": float64(strings.Count(c[1], " late")), "lock_overlaps_total": float64(strings.Count(c[1], "with")),
				"lock_foreign_deletes_total": float64(strings.Count(c[1], "delete")),
			})
		})
	}
}

// TestStall applies no entry from the grant of a 1 s lease until 2 s after its end.
func TestStall(t *testing.T) {
	for steps, want := range map[string]string{
		"a lock.release k A; 5s; a lock.release k A": "",
		"c set j C; 20ms; a renew k A":               "",
		"b set k B; a unlock k A":                    "",
		"b set k B; 500ms; a unlock k A":             "a 2.5s late, 500ms with b",
		"a renew k A; 5s; a unlock k A":              "a 7s late",
	} {
		w := newWorld(t, Config{})
		w.play("a nxlock k A")
		w.now += 3 * time.Second
		w.play(steps)
		if w.story() != want || strings.Contains(w.log.String(), "cluster_stall=2s") != (want != "") {
			t.Errorf("%s: got %q, want %q; log: %s", steps, w.story(), want, &w.log)
		}
		w.expectMetrics(map[string]float64{"lock_overruns_total": float64(strings.Count(want, "late"))})
		for _, x := range w.history(lockK).Incidents {
			if x.Stall != 2*time.Second {
				t.Errorf("%s: %+v", steps, x)
			}
		}
	}
}

func TestOverlapIncludesTimeWithoutALeader(t *testing.T) {
	w := newWorld(t, Config{})
	w.play(takenOver + "0s")
	w.stalled = 5 * time.Second
	w.play("a unlock k A")
	if w.story() != "a 8s late, 7s with b" {
		t.Error(w.story())
	}
}

func TestLogIsBoundedAndHasNoOwner(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, Config{})
		w.flood(500, true)
		time.Sleep(time.Minute)
		w.play("a nxlock k secret; 1s; b nxlock k B; 200ms; a unlock k secret")
		log := w.log.String()
		if strings.Count(log, "\n") != logsPerMinute+1 || strings.Contains(log, "secret") ||
			!strings.Contains(log, "lease=1s late=200ms next_client=b") || !strings.Contains(log, "suppressed=480") {
			t.Error(log)
		}
	})
}

func TestFloodOfExpiries(t *testing.T) {
	w := newWorld(t, Config{})
	w.play(takenOver + "c del k")
	w.flood(expiriesKept+1000, false)
	w.play("a unlock k A")
	w.flood(RecordsMax+1000, false)
	h := w.history(lockK)
	if len(h.Incidents) != 2 || h.Incidents[1].Event != model.Overrun || len(h.Gaps) != 1 || fmt.Sprint(h.Gaps[0].Events) != "[expire]" {
		t.Errorf("%+v", h)
	}
	w.expectMetrics(map[string]float64{"history_dropped_total expire": 34_501, "history_dropped_total overrun": 0})
}

func (w *world) contention() string {
	var lines []string
	locks := w.waits().Contention(w.t.Context(), model.Selection{Count: 2}, w.Users().Find(acl.Default))
	for _, c := range model.ParseContention(model.ContentionList(locks)) {
		lines = append(lines, fmt.Sprintf("%s: %d by %d, %d queued", c.Name, c.Refusals, len(c.Clients), c.Waiting-int64(len(c.Waiters))))
	}
	return strings.Join(lines, "; ")
}

func TestContention(t *testing.T) {
	for steps, want := range map[string]string{
		"a set k A; b set k B nx; b setnx k B; c nxlock k C; c probe k C; d lock.acquire k D 5; d lock.acquireall D 5 2 j k": "k: 6 by 3, 0 queued",

		"a hlock k A; b hlock k B; b hunlock k B":                                     "k: 1 by 1, 0 queued",
		"a@123 set k A; b@123 nxlock k B; b@123 unlock k B; b@321 nxlock k B":         "k: 2 by 1, 0 queued",
		"a@123 set k A; b@111222333 nxlock k B":                                       "k: 3 by 1, 0 queued",
		"a@123 set k A; b@12121212 nxlock k B; 5s; b@23232323 nxlock k B":             "k: 8 by 1, 0 queued",
		"a@3 set k A; b@123 nxlock k B":                                               "",
		"a set k A; b setnx k B; 40s; c setnx k C; 40s":                               "k: 1 by 1, 0 queued",
		"a set k A; b setnx k B; 1m; c setnx k C; 1m":                                 "",
		"a mset j A k A; b setnx j B; b lock.acquire k B 5 wait 9; c set k C nx px 5": "k: 1 by 1, 1 queued; j: 1 by 1, 0 queued",

		"a set k A; b lock.acquire k B 5; b lock.acquire k B 5 wait 9; b lock.acquire k B 5":     "k: 0 by 0, 1 queued",
		"a set k A; b lock.acquire k B 5; b lock.acquire k C 5; 6s; b lock.acquire k B 5 wait 9": "k: 1 by 1, 1 queued",
		"a set k A; h: lock.acquire k B 5; c setnx k C; h: lock.acquire k B 5 wait 9":            "k: 1 by 1, 1 queued",
		"a set k A; b lock.acquire k B 5; 1m; c setnx k C; b lock.acquire k B 5 wait 9":          "k: 1 by 1, 1 queued",
		"a set k A; b lock.acquireall B 5 1 k; b lock.acquireall B 5 1 k wait 9":                 "k: 0 by 0, 1 queued",
	} {
		bubble.Test(t, func(t *testing.T) {
			w := newWorld(t, Config{})
			w.play(steps)
			if w.contention() != want {
				t.Errorf("%s: got %q, want %q", steps, w.contention(), want)
			}
		})
	}
}

func TestWaiterIsNotPolling(t *testing.T) {
	w := newWorld(t, Config{})
	w.play("a set k A; 1s; c setnx k C; 2s; c setnx k C; 20s; b lock.acquire k B 5; b lock.acquire k B 5 wait 9")
	w.expectMetrics(map[string]float64{"lock_oldest_poll_seconds": 2, "lock_refusals_total": 3})
}

func TestContendedNameSurvivesAFlood(t *testing.T) {
	w := newWorld(t, Config{})
	w.play("a set k A; b setnx k B; c setnx k C")
	w.flood(10*contendedMax, false)
	if !strings.HasPrefix(w.contention(), "k: 2 by 2") {
		t.Error(w.contention())
	}
}

func TestMetrics(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, Config{MetricsPrefixes: []string{"j", "job:", "j"}, StandbyPrefixes: []string{"leader"}})
		w.play("a mset leader A k A job:1 A; b lock.acquire leader B 5 wait 9; b setnx leader B; 10s; b lock.acquire k B 5 wait 9; 10s;" +
			"b lock.acquire job:1 B 5 wait 9; c setnx job:1 C; a nxlock job:2 A; 5s; a unlock job:2 A; c setnx job:1 C; b setnx leader B")
		time.Sleep(time.Second) // no entry moves the lease clock
		w.expectMetrics(map[string]float64{
			"lock_acquires_total": 4, "prefix_acquires_total job:": 2, "prefix_acquires_total j": 0, "prefix_held_seconds job:": 1,
			"lock_refusals_total": 4, "prefix_refusals_total job:": 2, "prefix_overruns_total job:": 1,
			"lock_oldest_wait_seconds": 16, "prefix_oldest_wait_seconds job:": 6, "lock_oldest_poll_seconds": 5,
		})
		w.play("a del k job:1; b lock.acquire job:1 B 5")
		w.expectMetrics(map[string]float64{"lock_oldest_wait_seconds": 0, "lock_oldest_poll_seconds": 0})
	})
}

var names = flag.Int("names", 200_000, "distinct names of TestMemoryIsFlat")

func TestMemoryIsFlat(t *testing.T) {
	testenv.Long(t)
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / (1 << 20)
	}
	const filled = 2 * (expiriesKept + contestedKept)
	w, empty := newWorld(t, Config{}), heap()
	w.flood(filled, true)
	before := heap()
	w.flood(*names-filled, true)
	after := heap()
	t.Logf("heap: %.1f MiB empty, %.1f MiB after %d names, %.1f MiB after %d", empty, before, filled, after, *names)
	if after > 1.2*before || len(w.nodes[0].expiries.byID) > expiriesKept+contestedKept {
		t.Error("the tables grow")
	}
}

// BenchmarkCycle applies acquires and releases with and without a recorder in turns, and reports the recorder's time for each pair.
func BenchmarkCycle(b *testing.B) {
	with, without := newWorld(b, Config{}), newWorld(b, Config{})
	without.nodes, without.state.Observes = nil, false
	var cmds []fsm.Command
	for i := range 16 {
		cmds = append(cmds, fsm.Command{Args: []string{"set", fmt.Sprint("lock:", i), "owner", "nx", "px", "9000"}},
			fsm.Command{Args: []string{"eval", scripts["unlock"], "1", fmt.Sprint("lock:", i), "owner"}})
	}
	var took [2]time.Duration
	for b.Loop() {
		for i, w := range []*world{with, without} {
			start := time.Now()
			w.send([]fsm.Client{{Name: "a"}}, cmds...)
			took[i], w.entries = took[i]+time.Since(start), nil
		}
	}
	b.ReportMetric(float64(took[0]-took[1])/float64(16*b.N), "extra-ns/cycle")
}

func TestBreakNamesTheGrant(t *testing.T) {
	for _, command := range []string{"lock.break", "force"} {
		for _, steps := range []string{"a set k A", "a@123 set k A", "b lock.acquire k B 9000 permits 2; a lock.acquire k A 9000 permits 2"} {
			w := newWorld(t, Config{})
			w.play(steps)
			token := w.state.Read(&fsm.Command{Args: []string{"lock.token", "k"}}, &fsm.Client{}, fsm.At{}).Value.Int
			w.play("1s; c " + command + " k")
			if x := w.history(lockK).Incidents[0]; x.Holder == nil || x.Holder.Name != "a" || token == 0 || x.Token != uint64(token) || x.Held != time.Second {
				t.Errorf("%s; %s: got %+v, want token %d", steps, command, x, token)
			}
		}
	}
}
