package server

import (
	"crypto/tls"
	"flag"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/resp"
	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/bubble"
)

// overTLS runs all of the package's tests with clients that speak TLS, instead of bytes
// in the clear: go test ./server -over-tls
var overTLS = flag.Bool("over-tls", false, "clients speak TLS")

var testIdentity = sync.OnceValue(func() *secure.Identity {
	dir, err := os.MkdirTemp("", "redfence-tls")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	ca, err := securetest.New(dir, "ca")
	if err != nil {
		panic(err)
	}
	files, err := ca.Issue("node", time.Hour)
	if err != nil {
		panic(err)
	}
	id, err := secure.Open(files, slog.New(slog.DiscardHandler))
	if err != nil {
		panic(err)
	}
	return id
})

// serveTest is Serve, or ServeTLS for -over-tls.
func (s *Server) serveTest(ln net.Listener, space uint8) error {
	if *overTLS {
		return s.ServeTLS(ln, space, testIdentity().ForServer(true))
	}
	return s.Serve(ln, space)
}

// serveSentinelTest is ServeSentinel, with TLS for -over-tls.
func (s *Server) serveSentinelTest(ln net.Listener) error {
	if *overTLS {
		return s.ServeSentinel(ln, testIdentity().ForServer(true))
	}
	return s.ServeSentinel(ln, nil)
}

// clientEnd is how a test's client uses a connection that it has dialled.
func clientEnd(c net.Conn) net.Conn {
	if *overTLS {
		return tls.Client(c, &tls.Config{InsecureSkipVerify: true})
	}
	return c
}

// inTheClear serves a keyspace on another port without TLS, whatever the flag says.
func (ts *testServer) inTheClear(t *testing.T, space uint8) string {
	t.Helper()
	return listenWith(t, func(ln net.Listener) error { return ts.Serve(ln, space) })
}

// TestWrongProtocolIsTold: who speaks in the clear to a port of TLS, or TLS to one in the
// clear, learns it at once.
func TestWrongProtocolIsTold(t *testing.T) {
	ts := serveFake(t, Config{})
	c, err := net.Dial("tcp", listenWith(t, func(ln net.Listener) error {
		return ts.ServeTLS(ln, fsm.SharedSpace, testIdentity().ForServer(true))
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(resp.HandshakeTimeout / 2))
	io.WriteString(c, "PING\r\n")
	if got, err := io.ReadAll(c); !strings.HasPrefix(string(got), "-ERR Protocol error: this port speaks TLS") {
		t.Errorf("PING in the clear: %q %v", got, err)
	}
	c, err = net.Dial("tcp", ts.inTheClear(t, fsm.SharedSpace))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(resp.HandshakeTimeout / 2))
	if err := tls.Client(c, &tls.Config{InsecureSkipVerify: true}).Handshake(); err == nil || os.IsTimeout(err) {
		t.Errorf("TLS to a port in the clear: %v", err)
	}
}

// TestHandshakeIsBounded: a client that says nothing, or half of a greeting, doesn't keep
// its connection, and one that has greeted may be silent for as long as it likes.
func TestHandshakeIsBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, _ := servePipes(t, Config{})
		secured := newPipeListener()
		go ts.ServeTLS(secured, fsm.SharedSpace, testIdentity().ForServer(true))
		began := time.Now()
		silent := secured.dialBare()
		if _, err := silent.Read(make([]byte, 1)); err == nil || time.Since(began) > 2*resp.HandshakeTimeout {
			t.Errorf("a silent client: %v after %v", err, time.Since(began))
		}
		patient := tls.Client(secured.dialBare(), &tls.Config{InsecureSkipVerify: true})
		expectPong := func() {
			go io.WriteString(patient, "PING\r\n")
			expect(t, patient, "+PONG\r\n")
		}
		expectPong()
		time.Sleep(time.Hour)
		expectPong()
		stop(t, ts)
	})
}

// TestUserOfACertificate: a client is the user that its certificate names, also after RESET, and the default one if there is no such user.
func TestUserOfACertificate(t *testing.T) {
	dir := t.TempDir()
	ca, err := securetest.New(dir, "ca")
	if err != nil {
		t.Fatal(err)
	}
	open := func(name string) *secure.Identity {
		files, err := ca.Issue(name, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		id, err := secure.Open(files, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	ts := serveFake(t, Config{CertificateUsers: true})
	dial(t, ts.addr).want("ACL SETUSER team on +@all", "+OK\r\n")
	addr := listenWith(t, func(ln net.Listener) error { return ts.ServeTLS(ln, fsm.SharedSpace, open("node").ForServer(false)) })
	for name, user := range map[string]string{"team": "team", "nobody": "default"} {
		id := open(name)
		p := dialAs(t, addr, func(c net.Conn) net.Conn { return tls.Client(c, id.ForClient("127.0.0.1")) })
		for range 2 {
			if got := p.do("ACL WHOAMI"); !strings.Contains(got, user) {
				t.Errorf("a certificate for %s gives %q", name, got)
			}
			p.want("RESET", "+RESET\r\n")
		}
	}
}
