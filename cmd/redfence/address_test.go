package main

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/redcon"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/freeport"
)

// TestURLs checks that the commands use the user, password and database of a URL, and never print the password.
func TestURLs(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "acl setuser ops on >hunter@,/2 ~order:* &* +@all")
	l.do(t, "select 2")
	l.do(t, "set order:1 alice px 600000")
	l.do(t, "set door bob px 600000")
	url := func(addr string) string { return "redis://ops:hunter%40%2C%2F2@" + addr + "/2" }
	good, down := url(l.Addr), url(freeport.Addrs(t, 1)[0])
	for _, c := range []struct {
		status     int
		line, want string
	}{
		{exit.OK, "locks --addr " + down + "," + good, "order:1"},
		{exit.OK, "locks --user ops --db 2 --addr " + good, "order:1"},
		{exit.OK, "locks order:9 --addr " + good, "--user ops --db 2"},
		{exit.OK, "explain order:1 --addr " + good, "held by alice"},
		{exit.OK, "top --interval 100ms --addr redis://" + l.Addr + "/2", "order:1"},
		{exit.OK, "status --check --addr " + good, ""},
		{exit.Failed, "explain door --addr " + good, "NOPERM"},
		{exit.Failed, "status --addr " + down, "connection refused"},
		{exit.Failed, "watch --addr redis://ops:hunter@" + l.Addr, "WRONGPASS"},
		{exit.Usage, "locks --user dev --addr " + good, "different users"},
		{exit.Usage, "locks --db 0 --addr " + good, "database 2, but --db is 0"},
		{exit.Usage, "locks --addr " + good + "0", "database 20: expected"},
		{exit.Usage, "locks --addr " + good + ",redis://" + l.Addr, "differ in the user"},
		{exit.Usage, "locks --addr redis://ops:hunter,hunter@" + l.Addr, "percent-encode"},
		{exit.Usage, "locks --addr redis://hunter@" + l.Addr, "a user but no password: write user:password@host, or :password@host"},
		{exit.Usage, "migrate --from redis://hunter@" + l.Addr, "a user but no password: write user:password@host, or :password@host"},
		{exit.Usage, "locks --addr unix:///run/a.sock?db=0&password=hunter", "takes no user or password"},
		{exit.Usage, "status " + good, "unknown command"},
		{exit.Usage, "status -u" + good, "use --addr URL"},
		{exit.Usage, "status -ahunter", "--password-file"},
		{exit.Usage, "serve --listen " + good, "--listen"},
	} {
		if got := expect(t, c.status, c.line, c.want); strings.Contains(got, "hunter") {
			t.Errorf("%s prints the password: %s", c.line, got)
		}
	}
	t.Setenv(settings.AddrVariable, good)
	if got := output(t, "explain", "order:1"); !strings.Contains(got, " order:1 --user ops --db 2\n") {
		t.Errorf("the suggested command must leave the URL in force: %s", got)
	}
	t.Setenv(settings.PasswordVariable, "other")
	expect(t, exit.Usage, "locks", "REDFENCE_PASSWORD have different passwords")
}

func TestURLWithTLS(t *testing.T) {
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("n1", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	addr := freeport.Addrs(t, 1)[0]
	redfencetest.Start(t, 1, func(cfg *node.Config) {
		cfg.TLS, cfg.Listen = secure.Files{Cert: files.Cert, Key: files.Key}, append(cfg.Listen, "tls://"+addr)
	})
	expect(t, exit.OK, "status --addr rediss://"+addr+" --cacert "+files.CA, "leader n1")
	expect(t, exit.Failed, "status --addr rediss://"+addr, "certificate")
}

// TestAgainstRedis checks that each command says so if the server is a Redis.
func TestAgainstRedis(t *testing.T) {
	useFakeServer(t, func(conn redcon.Conn, cmd redcon.Command) {
		conn.WriteError("ERR unknown command '" + string(cmd.Args[0]) + "', with args beginning with: ")
	})
	for _, line := range []string{"status", "cluster status", "cluster remove n1", "locks", "explain a", "history", "break a", "watch", "top --interval 100ms", "backup -"} {
		expect(t, exit.Failed, line, "this is Redis")
	}
}

// useFakeServer starts a server with a handler, and makes it the default address.
func useFakeServer(t *testing.T, handler func(redcon.Conn, redcon.Command)) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	go func() { _ = redcon.Serve(ln, handler, nil, nil) }()
	t.Setenv(settings.AddrVariable, ln.Addr().String())
}
