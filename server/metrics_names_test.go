package server

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
)

// scrapeAs returns /metrics for a login from this machine. header has names and values in turn.
func scrapeAs(ts *testServer, user, password string, header ...string) (int, string) {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil)
	r.RemoteAddr = "127.0.0.1:1234"
	r.SetBasicAuth(user, password)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	ts.Handler().ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// serveNames returns a server whose metrics have a user, a client and an error code, all with the name ACME.
func serveNames(t *testing.T, password string) *testServer {
	ts := serveFake(t, Config{Password: password})
	ts.fake.setStatus(replica.Status{Node: "n1"})
	p := dial(t, ts.addr)
	if password != "" {
		p.want("AUTH "+password, "+OK\r\n")
	}
	p.want("ACL SETUSER ACME on >pw maxclients=7", "+OK\r\n")
	for user, command := range map[string]string{"user": "redfence|usage", "client": "redfence|status", "word": "info"} {
		p.want("ACL SETUSER "+user+" on >pw +"+command, "+OK\r\n")
	}
	p.do(`EVAL "return redis.error_reply('ACME is held')" 0`)
	p.do("GET")
	asked := fsm.Event{Kind: fsm.QuorumAsked, Name: "ACME", Key: "k", Payload: "n1", Place: fsm.Place{Index: 100}}
	ts.Events([]fsm.Event{asked, asked})
	return ts
}

var opaqueSeries = regexp.MustCompile(`(?m)^redfence_(?:user_connections_max|misdirected_locks_total|errors_total)\{\w+="(\w+-([0-9a-f]{16}))"\} [17]$`)

func TestMetricsHideNamesWithoutALogin(t *testing.T) {
	for _, password := range []string{"", "secret"} {
		ts := serveNames(t, password)
		_, named := scrapeAs(ts, "default", password)
		for name, scrape := range map[string]func() (int, string){
			"no login":       func() (int, string) { return get(t, ts.Handler(), "http://localhost/metrics") },
			"wrong password": func() (int, string) { return scrapeAs(ts, "user", "wrong") },
			"no permission":  func() (int, string) { return scrapeAs(ts, "ACME", "pw") },
			"empty password from another machine": func() (int, string) {
				return scrapeAs(ts, "default", "", "X-Forwarded-For", "10.0.0.9")
			},
		} {
			code, body := scrape()
			if code != http.StatusOK || strings.Contains(body, "ACME") || !strings.Contains(body, `redfence_errors_total{word="ERR"} 1`) {
				t.Fatalf("%s: %d %s", name, code, body)
			}
			hashes := map[string]bool{}
			for _, m := range opaqueSeries.FindAllStringSubmatch(body, -1) {
				hashes[m[2]] = true
				if !strings.Contains(named, `redfence_label_info{name="ACME",opaque="`+m[1]+`"} 1`) {
					t.Errorf("%s: a login doesn't find the name of %s", name, m[1])
				}
			}
			if len(hashes) != 3 {
				t.Errorf("%s: got the hashes %v, want different ones for the user, the client and the error", name, hashes)
			}
		}
	}
}

func TestMetricsShowNamesByPermission(t *testing.T) {
	ts, labels := serveNames(t, "secret"), []string{"user", "client", "word"}
	for _, user := range labels {
		_, body := scrapeAs(ts, user, "pw")
		for _, label := range labels {
			if shown := strings.Contains(body, "{"+label+`="ACME"}`); shown != (label == user) {
				t.Errorf("the login for the label %s sees the names of %s: %v", user, label, shown)
			}
		}
	}
}
