package secure_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/bubble"
)

func authority(t *testing.T, dir, name string) *securetest.Authority {
	t.Helper()
	ca, err := securetest.New(dir, name)
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

func issue(t *testing.T, ca *securetest.Authority, name string) secure.Files {
	t.Helper()
	files, err := ca.Issue(name, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func open(t *testing.T, files secure.Files, log io.Writer) *secure.Identity {
	t.Helper()
	id, err := secure.Open(files, slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// meet connects two ends over loopback and has each say a word.
func meet(t *testing.T, server, client *tls.Config) (*x509.Certificate, error) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		if c, err := ln.Accept(); err == nil {
			s := secure.Server(c, c, server)
			io.Copy(s, s)
			s.Close()
		}
	}()
	raw, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	raw.SetDeadline(time.Now().Add(10 * time.Second))
	c := secure.Client(raw, raw, client)
	defer c.Close()
	if _, err := io.WriteString(c, "word"); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(c, make([]byte, 4)); err != nil {
		return nil, err
	}
	return c.ConnectionState().PeerCertificates[0], nil
}

// TestCertificatesAreReadAnew: a new certificate serves the next connection, and one that
// can't be used leaves the old one in place, with a line in the log.
func TestCertificatesAreReadAnew(t *testing.T) {
	dir := t.TempDir()
	ca := authority(t, dir, "ca")
	files := issue(t, ca, "node")
	var log bytes.Buffer
	id := open(t, files, &log)
	serial := func() string {
		t.Helper()
		cert, err := meet(t, id.ForServer(true), id.ForClient("127.0.0.1"))
		if err != nil {
			t.Fatal(err)
		}
		return cert.SerialNumber.String()
	}
	first := serial()
	issue(t, ca, "node")
	if err := id.Reload(); err != nil {
		t.Fatal(err)
	}
	second := serial()
	if second == first {
		t.Error("the old certificate is still shown")
	}
	log.Reset()
	if err := os.WriteFile(files.Cert, []byte("-----BEGIN nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := id.Reload(); err == nil || !strings.Contains(err.Error(), files.Cert) {
		t.Errorf("a broken file: %v", err)
	}
	if got := serial(); got != second {
		t.Error("a broken file took the certificate away")
	}
	if lines := strings.Count(log.String(), "\n"); lines != 1 || !strings.Contains(log.String(), "level=ERROR") {
		t.Errorf("the log says %q", log.String())
	}
}

// TestExpiredCertificateIsNotTaken: one that has run out takes no place of one that is still good.
func TestExpiredCertificateIsNotTaken(t *testing.T) {
	dir := t.TempDir()
	ca := authority(t, dir, "ca")
	id := open(t, issue(t, ca, "node"), io.Discard)
	good := id.NotAfter()
	if _, err := ca.Issue("node", -time.Minute); err != nil {
		t.Fatal(err)
	}
	if err := id.Reload(); err == nil || !strings.Contains(err.Error(), "expired at") {
		t.Errorf("the expired one: %v", err)
	}
	if now := id.NotAfter(); !now.Equal(good) {
		t.Errorf("the certificate in force runs out at %v, want %v", now, good)
	}
}

// TestChangedFilesAreNoticed: nobody has to tell the node that there is a new certificate.
func TestChangedFilesAreNoticed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		ca := authority(t, dir, "ca")
		files := issue(t, ca, "node")
		id := open(t, files, io.Discard)
		old := id.NotAfter()
		if _, err := ca.Issue("node", 100*time.Hour); err != nil {
			t.Fatal(err)
		}
		// What the bubble's clock says has nothing to do with the time of the file system.
		for _, f := range []string{files.Cert, files.Key} {
			if err := os.Chtimes(f, time.Time{}, time.Unix(1, 0)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Second)
		if now := id.NotAfter(); !now.After(old) {
			t.Errorf("the certificate in force still runs out at %v", now)
		}
	})
}

// TestUselessFiles: what can't be used is refused with what mends it, and what others may refuse is warned of.
func TestUselessFiles(t *testing.T) {
	dir := t.TempDir()
	ca := authority(t, dir, "ca")
	good := issue(t, ca, "node")
	read := func(file string) []byte {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	write := func(name string, data []byte) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	der, _ := pem.Decode(read(good.Cert))
	locked := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("secret")})
	legacy := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}, Bytes: []byte("secret")})
	for want, files := range map[string]secure.Files{
		"openssl pkey -in ":    {Cert: good.Cert, Key: write("legacy.key", legacy)},
		"no such file":         {Cert: good.Cert, Key: filepath.Join(dir, "none")},
		"openssl x509 -inform": {Cert: write("der.crt", der.Bytes), Key: good.Key},
		"has a passphrase":     {Cert: good.Cert, Key: write("locked.key", locked)},
		"does not match":       {Cert: good.Cert, Key: issue(t, ca, "other").Key},
		"no certificate in it": {Cert: good.Cert, Key: good.Key, CA: good.Key},
	} {
		if _, err := secure.Open(files, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	old, err := ca.Issue("old", -time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	narrow, err := ca.Issue("narrow", time.Hour, x509.ExtKeyUsageServerAuth)
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range map[secure.Files]string{good: "", old: "expired at", narrow: "not valid for clients"} {
		var log bytes.Buffer
		if _, err := secure.Open(file, slog.New(slog.NewTextHandler(&log, nil)), x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth); err != nil {
			t.Error(err)
		}
		if !strings.Contains(log.String(), want) || want == "" && log.Len() > 0 {
			t.Errorf("%s: %q, want %q", file.Cert, log.String(), want)
		}
	}
}

// TestFilesAsWindowsSavesThem: CRLF and a UTF-8 byte-order mark change nothing.
func TestFilesAsWindowsSavesThem(t *testing.T) {
	dir := t.TempDir()
	good := issue(t, authority(t, dir, "ca"), "node")
	for name, save := range map[string]func(text string) string{
		"crlf": func(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") },
		"bom":  func(text string) string { return "\ufeff" + text },
	} {
		saved := good
		for _, file := range []*string{&saved.Cert, &saved.Key} {
			data, err := os.ReadFile(*file)
			if err != nil {
				t.Fatal(err)
			}
			*file += name
			if err := os.WriteFile(*file, []byte(save(string(data))), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		saved.CA = saved.Cert
		if _, err := secure.Open(saved, slog.New(slog.DiscardHandler)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOnlyMembersAreLetIn: with authorities each end must show a certificate of one of
// them, and who was let in by one that is gone can't come back with what he was given.
func TestOnlyMembersAreLetIn(t *testing.T) {
	dir, elsewhere := t.TempDir(), t.TempDir()
	ours := authority(t, dir, "ca")
	node, member := open(t, issue(t, ours, "node"), io.Discard), open(t, issue(t, ours, "member"), io.Discard)
	if _, err := meet(t, node.ForServer(false), member.ForClient("127.0.0.1")); err != nil {
		t.Errorf("a member: %v", err)
	}
	theirs := issue(t, authority(t, elsewhere, "ca"), "stranger")
	theirs.CA = ours.File // he believes us, but we don't believe him
	stranger := open(t, theirs, io.Discard)
	if _, err := meet(t, node.ForServer(false), stranger.ForClient("127.0.0.1")); err == nil {
		t.Error("a stranger was let in")
	}
	if _, err := meet(t, node.ForServer(true), stranger.ForClient("127.0.0.1")); err != nil {
		t.Errorf("a stranger where anybody may come: %v", err)
	}
	if _, err := meet(t, stranger.ForServer(true), member.ForClient("127.0.0.1")); err == nil {
		t.Error("a stranger was taken for a node")
	}
	if _, err := meet(t, node.ForServer(true), member.ForClient("another.example")); err == nil {
		t.Error("a node was taken for another host")
	}

	resumed := member.ForClient("127.0.0.1")
	resumed.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	if _, err := meet(t, node.ForServer(false), resumed); err != nil {
		t.Fatal(err)
	}
	next := authority(t, dir, "ca") // takes the place of the old one
	issue(t, next, "node")
	if err := node.Reload(); err != nil {
		t.Fatal(err)
	}
	resumed.RootCAs = nil
	resumed.InsecureSkipVerify = true
	if _, err := meet(t, node.ForServer(false), resumed); err == nil {
		t.Error("a member of the authority that is gone came back")
	}
}

// stuckConn is a connection whose client stops reading when it is told to.
type stuckConn struct {
	net.Conn
	stuck   atomic.Bool
	writing chan struct{} // somebody waits in Write
	closed  chan struct{}
}

func (c *stuckConn) Write(b []byte) (int, error) {
	if !c.stuck.Load() {
		return c.Conn.Write(b)
	}
	close(c.writing)
	<-c.closed
	return 0, net.ErrClosed
}

func (c *stuckConn) Close() error {
	close(c.closed)
	return c.Conn.Close()
}

// TestCloseWaitsForNobody: a client that doesn't read can't hold up who closes its
// connection, and one that does learns that this is the end.
func TestCloseWaitsForNobody(t *testing.T) {
	id := open(t, issue(t, authority(t, t.TempDir(), "ca"), "node"), io.Discard)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for _, state := range []string{"idle", "full", "writing"} {
		raw, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer raw.Close()
		accepted, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		through := &stuckConn{Conn: accepted, writing: make(chan struct{}), closed: make(chan struct{})}
		server, client := secure.Server(accepted, through, id.ForServer(true)), tls.Client(raw, id.ForClient("127.0.0.1"))
		go client.Handshake()
		if err := server.Handshake(); err != nil {
			t.Fatal(err)
		}
		switch state {
		case "full":
			// Beneath TLS, which must not know that its socket is full.
			accepted.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
			for err = nil; err == nil; {
				_, err = accepted.Write(make([]byte, 64<<10))
			}
			accepted.SetWriteDeadline(time.Time{})
		case "writing":
			// As a reader does who answers a client's wish for new keys.
			through.stuck.Store(true)
			go server.CloseWrite()
			<-through.writing
		}
		began := time.Now()
		server.Close()
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("closing took %v when it was %s", took, state)
		}
		if _, err := client.Read(make([]byte, 1)); state == "idle" && err != io.EOF {
			t.Errorf("the client was told %v", err)
		}
	}
}
