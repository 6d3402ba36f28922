package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/stats"
	"github.com/redfence/redfence/server/model"
)

func (f *fake) MemoryByUser() []fsm.UserMemory {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.MemoryByUser()
}

// TestQuotasInACLCommands: ACL LIST and GETUSER show quotas.
func TestQuotasInACLCommands(t *testing.T) {
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER team maxclients=100 maxmemory=65536KB", "+OK\r\n")
	for command, want := range map[string]string{
		"ACL LIST":         "-@all maxmemory=64mb maxclients=100\r\n",
		"ACL GETUSER team": "$9\r\nmaxmemory\r\n$8\r\n67108864\r\n$10\r\nmaxclients\r\n$3\r\n100\r\n",
	} {
		if got := admin.do(command); !strings.HasSuffix(got, want) {
			t.Errorf("%s: %q", command, got)
		}
	}
}

// TestUsageNamesTheCause: among many users the metrics and the console show the one that leaks, with a bounded number of series.
func TestUsageNamesTheCause(t *testing.T) {
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	for i := range 2 * stats.UsersInMetrics {
		user := fmt.Sprint("team", i)
		admin.want("ACL SETUSER "+user+" on >pw ~* +@lock", "+OK\r\n")
		as(t, ts.addr, user, "pw").want("SET "+user+" x", "+OK\r\n")
	}
	admin.want(`ACL SETUSER "<b>\xff" on >pw ~* +@all maxmemory=10kb maxclients=4`, "+OK\r\n")
	as(t, ts.addr, `"<b>\xff"`, "pw").want("SETRANGE k 9298 x", ":9299\r\n")

	code, text := scrapeAs(ts, "default", "")
	for _, want := range []string{"memory_bytes%s 9500\n", "memory_bytes_max%s 10240\n", "connections%s 1\n", "connections_max%s 4\n"} {
		want = "redfence_user_" + fmt.Sprintf(want, `{user="\"<b>\\xff\""}`)
		if !strings.Contains(text, want) {
			t.Errorf("/metrics (%d) lacks %s", code, want)
		}
	}
	if n := strings.Count(text, "redfence_user_memory_bytes{"); n != stats.UsersInMetrics+1 || !strings.Contains(text, `{user="other users"}`) {
		t.Errorf("%d series of memory", n)
	}
	says(t, look(t, ts, "/cluster"), `"<b>\xff" 9.5 kB 93% of 10kb 1 25% of 4`, "other users")

	if got := as(t, ts.addr, "team1", "pw").do("REDFENCE USAGE"); !strings.HasPrefix(got, "-NOPERM") {
		t.Errorf("a team reads the usage of others: %q", got)
	}
	r, w := httptest.NewRequest(http.MethodGet, "http://localhost/cluster", nil), httptest.NewRecorder()
	r.SetBasicAuth("team1", "pw")
	ts.Handler().ServeHTTP(w, r)
	if w.Code != http.StatusOK || strings.Contains(w.Body.String(), "other users") {
		t.Errorf("the console answers a team with %d, or shows it the usage of others", w.Code)
	}
}

// TestUsageAddsNodes: connections are summed over the nodes that know the query, and the quota is compared with the fullest node.
func TestUsageAddsNodes(t *testing.T) {
	ts := serveFake(t, Config{})
	dial(t, ts.addr).want("ACL SETUSER team on >pw +@lock maxclients=10", "+OK\r\n")
	as(t, ts.addr, "team", "pw")
	others := []string{"", string(reply.Append(nil, reply.Pairs(reply.String("team"), reply.Integer(7), reply.String("was"), reply.Integer(1))))}
	r := stats.Reporter{Sources: stats.Sources{Backend: answering{ts.fake, others}, Admission: ts.admission}}
	got := r.ClusterUsage(t.Context())
	if want := (model.UserUsage{User: "team", Connections: 8, NodeConnections: 7, MaxClients: 10}); got.Nodes != 2 || len(got.Users) != 3 || got.Users[1] != want || !got.Users[2].Deleted {
		t.Errorf("got %+v", got)
	}
}

// TestMemoryLimitIsLogged checks that refusals by --maxmemory are logged once, and those by a quota not at all.
func TestMemoryLimitIsLogged(t *testing.T) {
	var log lines
	ts := serveFake(t, Config{Log: slog.New(slog.NewTextHandler(&log, nil))})
	const full = "OOM command not allowed when used memory > 'maxmemory'."
	for i, refusal := range []string{"OOM user 'a' would exceed its memory quota", full, full} {
		dial(t, ts.addr).want(fmt.Sprintf(`EVAL "return {err=ARGV[1]}" 0 "%s"`, refusal), "-"+refusal+"\r\n")
		if n := strings.Count(log.String(), "maxmemory is reached"); n != min(i, 1) {
			t.Errorf("%d warnings after %q", n, refusal)
		}
	}
}

// answering is a Backend whose other nodes give fixed answers.
type answering struct {
	*fake
	answers []string
}

func (b answering) Survey(context.Context, string) ([]string, error) { return b.answers, nil }
