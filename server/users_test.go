package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/replica"
)

// lines is a writer that any goroutine may read.
type lines struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// as connects a client that has logged in.
func as(t *testing.T, addr, user, password string) *peer {
	t.Helper()
	p := dial(t, addr)
	p.want("AUTH "+user+" "+password, "+OK\r\n")
	return p
}

// TestSubscribersLoseTheirChannels: who may no longer listen to a channel is disconnected, and whoever still may stays.
func TestSubscribersLoseTheirChannels(t *testing.T) {
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER team on >pw &a &b &p* ~team:* +@lock", "+OK\r\n")
	a, b, pattern, locks := as(t, ts.addr, "team", "pw"), as(t, ts.addr, "team", "pw"), as(t, ts.addr, "team", "pw"), as(t, ts.addr, "team", "pw")
	for p, command := range map[*peer]string{a: "SUBSCRIBE a", b: "SUBSCRIBE b", pattern: "PSUBSCRIBE p*", locks: "LOCK.WATCH team:*"} {
		if got := p.do(command); !strings.Contains(got, "subscribe") {
			t.Fatalf("%s: %q", command, got)
		}
	}
	locks.read() // the place where it begins
	admin.want("ACL SETUSER team resetchannels &b", "+OK\r\n")
	for _, p := range []*peer{a, pattern} {
		if said := p.closed(); said != "" {
			t.Errorf("%q", said)
		}
	}
	b.want("PING", "*2\r\n$4\r\npong\r\n$0\r\n\r\n")
	locks.want("PING", "*2\r\n$4\r\npong\r\n$0\r\n\r\n")
	admin.want("ACL SETUSER team resetkeys ~other", "+OK\r\n")
	locks.closed()
	admin.want("ACL DELUSER team", ":1\r\n")
	b.closed()
}

// TestLockWatchNeedsTheRightToRead: a pattern that reaches beyond the user's keys is refused.
func TestLockWatchNeedsTheRightToRead(t *testing.T) {
	ts := serveFake(t, Config{})
	dial(t, ts.addr).want("ACL SETUSER team on >pw ~team:* +@lock", "+OK\r\n")
	p := as(t, ts.addr, "team", "pw")
	for _, pattern := range []string{"*", "team*", "other:a"} {
		if got := p.do("LOCK.WATCH " + pattern); !strings.HasPrefix(got, "-NOPERM") {
			t.Errorf("%s: %q", pattern, got)
		}
	}
}

// TestAuditLog: what concerns others is in the log with user and address, and no password is.
func TestAuditLog(t *testing.T) {
	var log lines
	ts := serveFake(t, Config{Audit: &log})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER ops on >topsecret ~* +@all", "+OK\r\n")
	ops := as(t, ts.addr, "ops", "topsecret")
	ops.do("SET door x")
	ops.want("LOCK.BREAK door", ":1\r\n")
	ops.do("SET a x")
	ops.want(`EVAL "return redis.call('flushdb')" 0`, "+OK\r\n")
	ops.want("CONFIG SET timeout 100", "+OK\r\n")
	ops.do("REDFENCE REMOVE n9")
	ops.do("AUTH ops wrongsecret")
	ops.do(`AUTH "nobody\nx" wrongsecret`)
	admin.want("ACL SETUSER team on >othersecret ~team:* +@lock", "+OK\r\n")
	team := as(t, ts.addr, "team", "othersecret")
	team.do("SET door y")
	team.do("SET door y")
	team.do("FLUSHALL")
	team.do(`EVAL "return redis.call('get', 'door')" 0`)
	var got []string
	for line := range strings.Lines(log.String()) {
		var e struct{ Node, User, Addr, Event, Reason, Object, Context string }
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if e.Node != "n1" || !strings.HasPrefix(e.Addr, "127.0.0.1:") {
			t.Errorf("%s", line)
		}
		got = append(got, strings.Join([]string{e.User, e.Event, e.Reason, e.Object, e.Context}, ","))
	}
	want := []string{
		"default,acl setuser,users,ops,toplevel", "ops,lock.break,lock,door,toplevel", "ops,flushdb,lock,,toplevel",
		"ops,config set,settings,timeout 100,toplevel", "ops,redfence remove,members,n9,toplevel", "ops,refused,auth,AUTH,toplevel",
		"nobody\nx,refused,auth,AUTH,toplevel", "default,acl setuser,users,team,toplevel",
		"team,refused,key,door,toplevel", "team,refused,key,door,toplevel", "team,refused,command,flushall,toplevel", "team,refused,key,door,lua",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("the log has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	shown := admin.do("ACL LOG 100")
	if strings.Contains(log.String()+shown, "secret") {
		t.Error("a password is in the log")
	}
	if !strings.Contains(shown, "$5\r\ncount\r\n:2\r\n$6\r\nreason\r\n$3\r\nkey\r\n") || !strings.Contains(shown, "lock.break door") {
		t.Errorf("ACL LOG: %q", shown)
	}
	admin.want("ACL LOG RESET", "+OK\r\n")
	admin.want("ACL LOG", "*0\r\n")
}

// TestACLFile: a file is read as editors and Windows save it, and what is wrong is named with its line.
func TestACLFile(t *testing.T) {
	const good = "# teams\n\nuser default off\nuser billing on >secret ~billing:* &billing:* +@lock +@read\n"
	path := filepath.Join(t.TempDir(), "users.acl")
	read := func(text string) ([]string, error) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return ReadACLFile(path)
	}
	want, err := read(good)
	if err != nil || len(want) != 2 || strings.Contains(strings.Join(want, ""), "secret") {
		t.Fatalf("%q, %v", want, err)
	}
	for name, text := range map[string]string{
		"CRLF": strings.ReplaceAll(good, "\n", "\r\n"), "CR": strings.ReplaceAll(good, "\n", "\r"), "mark": "\ufeff" + good,
		"no last line end": strings.TrimSpace(good),
		"tabs and spaces":  strings.ReplaceAll(strings.ReplaceAll(good, "\nuser", "\n  USER"), " on ", "\ton  ") + "  \n",
	} {
		if got, err := read(text); err != nil || strings.Join(got, "\n") != strings.Join(want, "\n") {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for text, want := range map[string]string{
		"# nobody\n": "has no user", "\xff\xfeu\x00": "is UTF-16",
		"user": ":1: a line must begin with", "\nbilling on": ":2: a line must begin with", "user a on\nuser a off": ":2: user a has a line already: line 1",
		"user a +nosuch": ":1: Error in ACL SETUSER modifier '+nosuch': Unknown command", "user a (~x": "Unmatched parenthesis",
		"user a on # billing": ":1: a comment needs a line of its own", "user a on #billing team": ":1: a comment needs a line of its own",
		"user a on #5e884898": "must be exactly 64 characters", "user\u00a0a on": ":1: found a no-break space (U+00A0)",
		"# a\u00a0b\nuser a on\u00a0>secret": ":2: found a no-break space", "user a on\n\ufeffuser b": ":2: found a zero-width space",
	} {
		if _, err := read(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// TestNoBreakSpaceInPattern checks that a valid line keeps its meaning, with a warning at the start and at ACL LOAD.
func TestNoBreakSpaceInPattern(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(path, []byte("# a\u00a0b\nuser ops on >hunter ~a\u00a0b +@all\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var log lines
	ts := serveFake(t, Config{ACLFile: path, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err := ts.SeedUsers(t.Context()); err != nil {
		t.Fatal(err)
	}
	dial(t, ts.addr).want("ACL LOAD", "+OK\r\n")
	if got := log.String(); strings.Count(got, `line=2 hint="found a no-break space`) != 2 || strings.Contains(got, "hunter") {
		t.Errorf("the log has:\n%s", got)
	}
}

// TestNewClusterWaitsForItsUsers: between the first start and the users of the file nobody gets in as the default user.
func TestNewClusterWaitsForItsUsers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(path, []byte("user default off\nuser ops on >pw ~* &* +@all\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ts := serveFake(t, Config{ACLFile: path})
	early := dial(t, ts.addr)
	early.want("GET a", "-LOADING Redis is loading the dataset in memory\r\n")
	if status, page := get(t, ts.Handler(), "/readyz"); status != http.StatusServiceUnavailable || !strings.Contains(page, "no users yet") {
		t.Errorf("readyz: %d %s", status, page)
	}
	if err := ts.SeedUsers(context.Background()); err != nil {
		t.Fatal(err)
	}
	early.want("GET a", "-NOAUTH Authentication required.\r\n")
	p := as(t, ts.addr, "ops", "pw")
	p.want("ACL SETUSER extra on", "+OK\r\n")
	if err := ts.SeedUsers(context.Background()); err != nil || ts.fake.Users().Find("extra") == nil {
		t.Errorf("a later start took users away: %v", err)
	}
	p.want("ACL LOAD", "+OK\r\n")
	if ts.fake.Users().Find("extra") != nil || ts.fake.Users().Find(acl.Default).Enabled {
		t.Error("ACL LOAD did not replace the users")
	}
	p.want("ACL SETUSER ops resetpass", "+OK\r\n") // and nobody can log in any more
	restarted, err := New(ts.fake, Config{NodeID: "n1", ACLFile: path, ACLReplace: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := restarted.SeedUsers(context.Background()); err != nil {
		t.Fatal(err)
	}
	as(t, ts.addr, "ops", "pw")
}

// TestConsoleOfAUser: the page shows the locks that the user may read.
func TestConsoleOfAUser(t *testing.T) {
	ts := serveFake(t, Config{Password: "pw"})
	admin := as(t, ts.addr, "default", "pw")
	admin.want("ACL SETUSER team on >pw ~team:* +@lock", "+OK\r\n")
	admin.do("SET team:a x")
	admin.do("SET foreign x")
	page := getAs(t, ts.Handler(), "/", "team", "pw")
	if !strings.Contains(page, "team:a") || strings.Contains(page, "foreign") {
		t.Errorf("the page shows %s", page)
	}
	admin.want("ACL SETUSER mute on >pw ~*", "+OK\r\n")
	if page := getAs(t, ts.Handler(), "/", "mute", "pw"); strings.Contains(page, "team:a") {
		t.Errorf("a user without any command sees %s", page)
	}
}

// getAs returns a page as a user gets it.
func getAs(t *testing.T, h http.Handler, path, user, password string) string {
	t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
	r.RemoteAddr = "127.0.0.1:1234"
	r.SetBasicAuth(user, password)
	h.ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		t.Errorf("%s: %d %s", path, w.Code, w.Body)
	}
	return w.Body.String()
}

// TestKillByUser: CLIENT KILL and CLIENT LIST know the users.
func TestKillByUser(t *testing.T) {
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER team on >pw +@lock", "+OK\r\n")
	p := as(t, ts.addr, "team", "pw")
	if list := admin.do("CLIENT LIST"); !strings.Contains(list, " user=team ") || !strings.Contains(list, " user=default ") {
		t.Errorf("%s", list)
	}
	admin.want("CLIENT KILL USER nobody", "-ERR No such user 'nobody'\r\n")
	admin.want("CLIENT KILL USER team", ":1\r\n")
	p.closed()
}

// TestRightsEndBeforeExec: what a MULTI has queued is checked again, also the commands that only this node executes.
func TestRightsEndBeforeExec(t *testing.T) {
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER ops on >pw ~* &* +@all", "+OK\r\n")
	ops := as(t, ts.addr, "ops", "pw")
	ops.want("MULTI", "+OK\r\n")
	for _, command := range []string{"ACL SETUSER evil on nopass ~* +@all", "SUBSCRIBE a"} {
		ops.want(command, "+QUEUED\r\n")
	}
	admin.want("ACL SETUSER ops -@all +exec", "+OK\r\n")
	ops.want("EXEC", "*2\r\n-NOPERM this user has no permissions to run the 'acl|setuser' command\r\n"+
		"-NOPERM this user has no permissions to run the 'subscribe' command\r\n")
	admin.want("ACL GETUSER evil", "$-1\r\n")
}

// TestLoginWithoutALeader: a node that can't ask whether a user was just defined doesn't call the password wrong, since clients give up then.
func TestLoginWithoutALeader(t *testing.T) {
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	failed := replica.ErrNoLeader
	ts.fake.behind.Store(&failed)
	p := dial(t, ts.addr)
	p.want("AUTH team pw", "-WRONGPASS invalid username-password pair or user is disabled.\r\n") // nobody has defined users
	ts.fake.behind.Store(nil)
	admin.want("ACL SETUSER team on >pw +@lock", "+OK\r\n")
	ts.fake.behind.Store(&failed)
	p.want("AUTH new pw", "-CLUSTERDOWN no leader: not executed\r\n")
	p.want("AUTH team pw", "+OK\r\n")
}

// TestPasswordInThePlaceOfAName: it is refused before it enters the log.
func TestPasswordInThePlaceOfAName(t *testing.T) {
	ts := serveFake(t, Config{})
	logged := len(ts.fake.batches)
	dial(t, ts.addr).want(`ACL SETUSER ">my secret" on`, "-ERR Usernames can't contain spaces or null characters\r\n")
	if now := len(ts.fake.batches); now != logged {
		t.Errorf("%d batches were sent", now-logged)
	}
}

// TestBackupIsAudited: a backup has all values and password hashes, so the log says who took it.
func TestBackupIsAudited(t *testing.T) {
	var log lines
	ts := serveFake(t, Config{Password: "pw", Audit: &log})
	p := as(t, ts.addr, "default", "pw")
	p.want("REDFENCE BACKUP", "$1\r\nb\r\n")
	p.want("REDFENCE BACKUP b", "$4\r\npart\r\n")
	if got := log.String(); strings.Count(got, `"event":"redfence backup"`) != 1 || !strings.Contains(got, `"user":"default"`) {
		t.Errorf("the audit log has %q", got)
	}
}

// TestConsoleNeedsProof: where clients need a certificate, a user without a password needs one in the console, too.
func TestConsoleNeedsProof(t *testing.T) {
	ts := serveFake(t, Config{CertificateUsers: true, VerifyClient: func(certs []*x509.Certificate) bool {
		return len(certs) > 0 && certs[0].Issuer.CommonName == "trusted"
	}})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER ops on nopass ~* +@all", "+OK\r\n")
	admin.want("ACL SETUSER team on >pw ~* +@all", "+OK\r\n")
	for _, c := range []struct {
		user, password, issuer string
		want                   int
	}{
		{"", "", "", http.StatusUnauthorized},
		{"default", "any", "", http.StatusUnauthorized},
		{"ops", "any", "", http.StatusUnauthorized},
		{"ops", "any", "foreign", http.StatusUnauthorized},
		{"", "", "foreign", http.StatusUnauthorized},
		{"", "", "trusted", http.StatusOK},
		{"ops", "any", "trusted", http.StatusOK},
		{"team", "wrong", "trusted", http.StatusUnauthorized},
		{"team", "pw", "", http.StatusOK},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://127.0.0.1/", nil)
		r.RemoteAddr = "127.0.0.1:1234"
		if c.user != "" {
			r.SetBasicAuth(c.user, c.password)
		}
		if c.issuer != "" {
			r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Subject: pkix.Name{CommonName: "ops"}, Issuer: pkix.Name{CommonName: c.issuer}}}}
		}
		ts.Handler().ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%+v: got %d", c, w.Code)
		}
	}
}

// lapsing is a backend that has not caught up until it is told.
type lapsing struct {
	*fake
	current atomic.Bool
}

func (*lapsing) CaughtUp() <-chan struct{} { return nil }
func (*lapsing) LastKnownUsers() *acl.Users {
	u, _ := acl.NewUser("limited").With([]string{"on", "nopass", "+ping"}, fsm.ACLCommands)
	return acl.NewUsers(fsm.ACLCommands).With(u)
}

func (b *lapsing) IsCurrent() bool { return b.current.Load() }

func (b *lapsing) AwaitCurrent(context.Context) error {
	if b.IsCurrent() {
		return nil
	}
	return replica.ErrNoLeader
}

// TestTransactionOfAProvisionalLogin: commands that were meant for a transaction never run outside it when the node catches up.
func TestTransactionOfAProvisionalLogin(t *testing.T) {
	const noLeader = "-CLUSTERDOWN no leader: not executed\r\n"
	node := &lapsing{fake: newFake(t)}
	ts, _ := serveBackend(t, node, node.fake, Config{})
	defer stop(t, ts)
	ts.addr = ts.listen(t, fsm.SharedSpace)
	watcher, limited, p := dial(t, ts.addr), as(t, ts.addr, "limited", "any"), dial(t, ts.addr)
	watcher.want("WATCH a", noLeader)
	watcher.closed()
	limited.want("MULTI", "-NOPERM this user has no permissions to run the 'multi' command\r\n")
	limited.closed()
	p.want("MULTI", "+OK\r\n")
	p.want("SET a 1", noLeader)
	node.current.Store(true)
	p.want("SET b 1", "+QUEUED\r\n")
	p.want("EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n")
}

// TestConsoleLoginBesideAnOpenDefaultUser: a password decides, as on the Redis port.
func TestConsoleLoginBesideAnOpenDefaultUser(t *testing.T) {
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	admin.do("SET door x")
	admin.want("ACL SETUSER ops on >pw ~* +@all", "+OK\r\n")
	admin.do("ACL SETUSER default -@all")
	if page := getAs(t, ts.Handler(), "/", "ops", "pw"); !strings.Contains(page, "door") {
		t.Errorf("the page shows %s", page)
	}
}
