package server

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

func get(t *testing.T, h http.Handler, path string) (int, string) {
	t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
	r.RemoteAddr = "127.0.0.1:1234"
	h.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// Profiles are there when they are asked for, and not otherwise.
func TestProfiles(t *testing.T) {
	for _, on := range []bool{false, true} {
		ts := serveFake(t, Config{Profiles: on})
		code, body := get(t, ts.Handler(), "/debug/pprof/goroutine?debug=1")
		if (code == http.StatusOK && strings.Contains(body, "goroutine profile")) != on {
			t.Errorf("with profiles %v: %d %.100q", on, code, body)
		}
	}
}

// A full node is ready, and only a check for new clients fails. The metric follows /readyz.
func TestReadinessOfAFullNode(t *testing.T) {
	ts := serveFake(t, Config{MaxClients: 1})
	want := func(state string, ready, newClients int, metric string) {
		t.Helper()
		for path, want := range map[string]int{"/readyz": ready, "/readyz?maxclients": newClients} {
			if code, body := get(t, ts.Handler(), path); code != want {
				t.Errorf("%s: %s answers %d %q", state, path, code, body)
			}
		}
		if _, body := get(t, ts.Handler(), "/metrics"); !strings.Contains(body, "\nredfence_ready "+metric+"\n") {
			t.Errorf("%s: redfence_ready is not %s", state, metric)
		}
	}
	want("empty", http.StatusOK, http.StatusOK, "1")
	dial(t, ts.addr).want("PING", "+PONG\r\n")
	want("full", http.StatusOK, http.StatusServiceUnavailable, "1")
	ts.Leave()
	want("leaving", http.StatusServiceUnavailable, http.StatusServiceUnavailable, "0")
}

// Liveness has nothing to do with the cluster, readiness has.
func TestProbes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, _ := servePipes(t, Config{})
		h := ts.Handler()
		for _, path := range []string{"/healthz", "/readyz"} {
			if code, body := get(t, h, path); code != http.StatusOK {
				t.Errorf("%s: %d %q", path, code, body)
			}
		}
		reason := errors.New("no quorum")
		ts.fake.unready.Store(&reason)
		if code, body := get(t, h, "/readyz"); code != http.StatusServiceUnavailable || !strings.Contains(body, "no quorum") {
			t.Errorf("/readyz without quorum: %d %q", code, body)
		}
		ts.fake.unready.Store(nil)
		ts.fake.loading.Store(true)
		if code, _ := get(t, h, "/readyz"); code != http.StatusServiceUnavailable {
			t.Errorf("/readyz while loading: %d", code)
		}
		if code, _ := get(t, h, "/healthz"); code != http.StatusOK {
			t.Errorf("/healthz while loading: %d", code)
		}
		ts.fake.loading.Store(false)
		ts.fake.hang = make(chan struct{})
		began := time.Now()
		if code, _ := get(t, h, "/readyz"); code != http.StatusServiceUnavailable || time.Since(began) > time.Second {
			t.Errorf("/readyz of a backend that hangs: %d after %v", code, time.Since(began))
		}
		close(ts.fake.hang)
		if code, _ := get(t, h, "/nosuch"); code != http.StatusNotFound {
			t.Errorf("/nosuch: %d", code)
		}
		ts.Leave()
		if code, _ := get(t, h, "/readyz"); code != http.StatusServiceUnavailable {
			t.Errorf("/readyz of a node that is about to end: %d", code)
		}
		stop(t, ts)
		if code, _ := get(t, h, "/readyz"); code != http.StatusServiceUnavailable {
			t.Errorf("/readyz while closing: %d", code)
		}
	})
}

// What monitoring looks at is there, once each, with its kind.
func TestMetrics(t *testing.T) {
	ts := serveFake(t, Config{Version: "1.2.3"})
	ts.fake.setStatus(replica.Status{
		Node: "n1", Role: replica.RoleLeader, Leader: "n1", Keys: []int{1, 0, 0, 0},
		Members: []replica.MemberStatus{{Node: "n1", Leader: true, Voter: true, HasClockOffset: true}},
	})
	p := dial(t, ts.addr)
	p.do("SET k v")
	p.do("GET")
	p.do("GET k")
	p.do("EVAL \"return redis.error_reply('MY error')\" 0")
	asked := fsm.Event{Kind: fsm.QuorumAsked, Name: "worker", Key: "k", Payload: "n1", Place: fsm.Place{Index: 1}}
	ts.Events([]fsm.Event{asked, asked})
	code, body := scrapeAs(ts, "default", "")
	if code != http.StatusOK || !strings.Contains(body, "redfence_is_leader 1\n") || !strings.Contains(body, `redfence_locks{port="shared"} 1`) {
		t.Fatalf("/metrics: %d %s", code, body)
	}
	for _, m := range []string{
		"build_info gauge", "locks gauge", "member_clock_offset_seconds gauge", "connections gauge", "connections_total counter",
		"commands_total counter", "command_failures_total counter", "errors_total counter", "misdirected_locks_total counter",
	} {
		if strings.Count(body, "# TYPE redfence_"+m+"\n") != 1 {
			t.Errorf("%s is not there", m)
		}
	}
	if !strings.Contains(body, `redfence_errors_total{word="MY"} 1`) {
		t.Error("a script's error is not counted")
	}
}

// TestClientTextInMetrics checks that no text of a client breaks /metrics, and that the names of locks stay out of it.
func TestClientTextInMetrics(t *testing.T) {
	ts := serveFake(t, Config{})
	ts.fake.setStatus(replica.Status{Node: "n1"})
	p := dial(t, ts.addr)
	words := []string{`"order:\x80"`, `"order:\x81"`, "order:17", "4711", "Payroll", `"PAY\tROLL"`, "OTHER", "NOT_OWNER2"}
	for _, word := range words {
		p.do(`EVAL "return redis.error_reply(KEYS[1] .. ' is held')" 1 ` + word)
	}
	for i, client := range []string{"w\x80", "w\x81", `"w\x80"`} {
		asked := fsm.Event{Kind: fsm.QuorumAsked, Name: client, Key: "order:17", Payload: "n1", Place: fsm.Place{Index: uint64(100 + i)}}
		ts.Events([]fsm.Event{asked, asked})
	}
	for _, end := range []string{"a", "b"} {
		p.want("ACL SETUSER "+strings.Repeat("u", 256)+end+" maxclients=7", "+OK\r\n")
	}
	code, body := scrapeAs(ts, "default", "")
	if code != http.StatusOK || regexp.MustCompile(`(?i)order:|"4711|pay`).MatchString(body) {
		t.Fatalf("/metrics: %d %s", code, body)
	}
	for want, count := range map[string]int{
		`redfence_errors_total{word="OTHER"} 7`: 1, `redfence_errors_total{word="NOT_OWNER2"} 1`: 1,
		"\nredfence_misdirected_locks_total{": 2, "\nredfence_user_connections_max{": 2,
	} {
		if strings.Count(body, want) != count {
			t.Errorf("want %d of %q in\n%s", count, want, regexp.MustCompile(`(?m)^redfence_(errors|misd|user).*`).FindAllString(body, -1))
		}
	}
	if info := p.do("INFO errorstats"); !strings.Contains(info, "errorstat_Payroll:count=1") {
		t.Error(info)
	}
}

// What clients make net/http say is logged once a minute, and doesn't hide anything else.
func TestHTTPLogIsBounded(t *testing.T) {
	var log bytes.Buffer
	h := serveFake(t, Config{Log: slog.New(slog.NewTextHandler(&log, nil))}).HTTPServer()
	for port := range 100 {
		h.ErrorLog.Printf("http: TLS handshake error from 10.0.0.1:%d: EOF", port)
	}
	h.ErrorLog.Printf("http: panic serving 10.0.0.1:1: a bug")
	if n := strings.Count(log.String(), "\n"); n != 2 || !strings.Contains(log.String(), "a bug") {
		t.Errorf("%d lines are logged: %s", n, log.String())
	}
}

// Connections of HTTP are bounded and end by themselves: who opens many and says
// nothing can't take the node's file descriptors, nor the probes for long (promise 8).
func TestHTTPConnectionsAreBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, _ := servePipes(t, Config{})
		lns := []*pipeListener{newPipeListener(), newPipeListener()}
		h := ts.HTTPServer()
		for _, ln := range lns {
			go h.Serve(ts.HTTPListener(ln))
		}
		ctx, cancel := context.WithCancel(t.Context())
		var open atomic.Int64
		for i := range 3 * HTTPConnectionsMax {
			go func() {
				near, far := net.Pipe()
				defer near.Close()
				select {
				case lns[i%2].conns <- far:
					open.Add(1)
					near.Read(make([]byte, 1)) // until it is closed
					open.Add(-1)
				case <-ctx.Done():
				}
			}()
		}
		synctest.Wait()
		if n := open.Load(); n > HTTPConnectionsMax {
			t.Errorf("%d connections are open", n)
		}
		began := time.Now()
		served := make(chan string)
		go func() {
			c := lns[0].dialBare()
			defer c.Close()
			io.WriteString(c, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
			line, _ := bufio.NewReader(c).ReadString('\n')
			served <- line
		}()
		if line := <-served; line != "HTTP/1.1 200 OK\r\n" {
			t.Errorf("a probe among silent connections: %q", line)
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("a probe among silent connections took %v", took)
		}
		cancel()
		h.Close()
		for _, ln := range lns {
			ln.Close()
		}
		stop(t, ts)
	})
}

// TestStatusAgreesWithReadyz checks a reason that only the front end knows, and the fault of another member.
func TestStatusAgreesWithReadyz(t *testing.T) {
	ts := serveFake(t, Config{})
	ts.fake.setStatus(replica.Status{Node: "n1", Members: []replica.MemberStatus{{Node: "n1", Leader: true}, {Node: "n2", Fault: "slow"}}})
	p := dial(t, ts.addr)
	p.want("PING", "+PONG\r\n")
	ts.Leave()
	_, metrics := get(t, ts.Handler(), "/metrics")
	got := strings.ReplaceAll(p.do("REDFENCE STATUS"), "\r\n", " ") + metrics
	for _, want := range []string{"ready :0", "fault $21 the server is closing", "fault $4 slow", `redfence_member_fault{node="n2"} 1`} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
}
