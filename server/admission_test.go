package server

import (
	"crypto/tls"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
)

const (
	saidFull = "-ERR max number of clients reached\r\n"
	saidOK   = "+OK\r\n"
)

// dialUser returns a connection that has logged in.
func dialUser(t *testing.T, addr, user string) *peer {
	t.Helper()
	p := dial(t, addr)
	p.want("AUTH "+user+" pw", saidOK)
	return p
}

// refused fails unless a command gets an error that begins with text, and the connection ends.
func (p *peer) refused(line, text string) {
	p.t.Helper()
	if got := p.do(line); !strings.HasPrefix(got, text) {
		p.t.Fatalf("%s: got %q, want %q", line, got, text)
	}
	p.closed()
}

// Operators can repair a full node, on each port. Other clients get Redis's error, and the log names the cause.
func TestOperatorsOfAFullNode(t *testing.T) {
	var log lines
	ts := serveFake(t, Config{MaxClients: 3, Log: slog.New(slog.NewTextHandler(&log, nil))})
	socket := filepath.Join(t.TempDir(), "s")
	ln, err := Listen("unix:" + socket)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = ts.serveTest(ln, fsm.SharedSpace) }()
	first := dial(t, ts.addr)
	first.want("ACL SETUSER leaky on >pw ~* +@lock", saidOK)
	first.want("ACL SETUSER ops on >pw ~* +@all", saidOK)
	dialUser(t, ts.addr, "leaky")
	dialUser(t, ts.addr, "leaky")
	for _, addr := range []string{ts.addr, ts.listen(t, 1), socket} {
		dial(t, addr).refused("AUTH leaky pw", saidFull)
		dial(t, addr).refused("SET k v", saidFull)
		for _, p := range []*peer{dial(t, addr), dialUser(t, addr, "ops")} {
			for _, line := range []string{"HELLO 2", "COMMAND COUNT", "INFO", "REDFENCE STATUS", "CLIENT LIST", "PING", "ACL SETUSER x", "CONFIG SET timeout 0"} {
				if got := p.do(line); got[0] == '-' {
					t.Errorf("%s: %s answers %q", addr, line, got)
				}
			}
			p.refused("GET k", saidFull)
		}
	}
	if !strings.Contains(log.String(), "top_user=leaky top_user_connections=2") {
		t.Errorf("the log has %q", log.String())
	}
	p := dial(t, socket)
	p.want("CLIENT KILL USER leaky", ":2\r\n")
	eventually(t, func() bool { return !ts.admission.IsFull() })
	p.want("SET k v", saidOK)
}

// Leaked connections, whatever they have sent, neither grow beyond the bound nor keep an operator out or evict one.
func TestLeakCannotFillTheReserve(t *testing.T) {
	ts := serveFake(t, Config{MaxClients: 1})
	dial(t, ts.addr).want("PING", "+PONG\r\n")
	operator := dial(t, ts.addr)
	operator.do("CLIENT LIST")
	oldest := dial(t, ts.addr)
	oldest.do("HELLO 2")
	for range ts.admission.PendingMax {
		for _, line := range []string{"HELLO 2", "INFO server"} {
			p := dial(t, ts.addr)
			p.write(line + "\r\n")
		}
	}
	if got := oldest.closed(); got != saidFull && got != "" { // a busy machine may leave no time for it
		t.Errorf("the oldest connection was told %q", got)
	}
	eventually(t, func() bool { return ts.conns.size() <= 2+ts.admission.PendingMax })
	operator.want("CONFIG SET timeout 0", saidOK)
	for range ts.admission.OperatorsMax + 1 {
		dial(t, ts.addr).want("CONFIG SET timeout 0", saidOK)
	}
	operator.closed()
	eventually(t, func() bool { return ts.conns.size() <= 1+ts.admission.PendingMax+ts.admission.OperatorsMax })
}

// Connections that never log in take no slot.
func TestConnectionsWithoutLoginTakeNoSlot(t *testing.T) {
	ts := serveFake(t, Config{MaxClients: 2, Password: "pw"})
	for range 5 {
		dial(t, ts.addr).want("AUTH wrong", "-"+errs.WrongPass.Str+"\r\n")
	}
	p := dialUser(t, ts.addr, "default")
	p.want("SET k v", saidOK)
	p.want("RESET", "+RESET\r\n")
	if n := ts.admission.ByUser(); len(n) != 0 {
		t.Errorf("admitted: %v", n)
	}
}

func TestConnectionQuota(t *testing.T) {
	const said = "-ERR max number of clients reached for user 'app': its quota is 2 on each node; close some of its connections, " +
		"or raise the quota by ACL SETUSER app maxclients=N\r\n"
	ts := serveFake(t, Config{})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER app on >pw ~* +@lock maxclients=2", saidOK)
	a, b := dialUser(t, ts.addr, "app"), dialUser(t, ts.addr, "app")
	dial(t, ts.addr).refused("AUTH app pw", said)
	p := dial(t, ts.addr)
	p.want("HELLO 3 AUTH app pw", said)
	p.refused("SET k v", said) // not as the default user
	eventually(t, func() bool { return ts.conns.size() == 3 })
	if got := ts.admission.ByUser(); got["app"] != 2 || got["default"] != 1 {
		t.Errorf("the users have %v", got)
	}

	admin.want("ACL SETUSER app maxclients=1", saidOK) // open connections stay
	a.want("AUTH app pw", saidOK)
	b.want("SET k v", saidOK)
	a.want("RESET", "+RESET\r\n")
	b.want("QUIT", saidOK)
	eventually(t, func() bool { return ts.admission.ByUser()["app"] == 0 })
	a.want("AUTH app pw", saidOK)

	// The quota of the default user keeps neither other users nor the operator out.
	admin.want("ACL SETUSER default maxclients=1", saidOK)
	dial(t, ts.addr).refused("PING", "-ERR max number of clients reached for user 'default'")
	dial(t, ts.addr).want("ACL SETUSER app maxclients=2", saidOK)
	dialUser(t, ts.addr, "app").want("SET k v", saidOK)
}

func TestConnectionQuotaOfACertificate(t *testing.T) {
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("app", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	id, err := secure.Open(files, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	config, err := secure.Outgoing(files)
	if err != nil {
		t.Fatal(err)
	}
	config.InsecureSkipVerify = true
	ts := serveFake(t, Config{CertificateUsers: true})
	addr := listenWith(t, func(ln net.Listener) error { return ts.ServeTLS(ln, fsm.SharedSpace, id.ForServer(false)) })
	dialApp := func() *peer { return dialAs(t, addr, func(c net.Conn) net.Conn { return tls.Client(c, config) }) }
	dial(t, ts.addr).want("ACL SETUSER app on ~* +@lock maxclients=1", saidOK)
	dialApp().want("SET k v", saidOK)
	dialApp().refused("SET k v", "-ERR max number of clients reached for user 'app'")
}
