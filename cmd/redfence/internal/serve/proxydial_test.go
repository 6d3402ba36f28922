package serve

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/bubble"
)

// TestConnectTriesAnotherPort: the packets of the first attempts are lost, and then the host answers.
func TestConnectTriesAnotherPort(t *testing.T) {
	for lost, want := range map[int]error{0: syscall.ECONNREFUSED, 2: syscall.ECONNREFUSED, 100: context.DeadlineExceeded} {
		bubble.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			attempts := 0
			_, err := connectSoon(ctx, func(ctx context.Context, _, _ string) (net.Conn, error) {
				attempts++
				if attempts > lost {
					return nil, syscall.ECONNREFUSED
				}
				<-ctx.Done()
				return nil, ctx.Err()
			}, "node:6379")
			if !errors.Is(err, want) || attempts != min(lost+1, 3) {
				t.Errorf("with %d lost attempts: %v after %d", lost, err, attempts)
			}
		})
	}
}

func TestRefusedCertificateHasItsRemedy(t *testing.T) {
	ca, errCA := securetest.New(t.TempDir(), "ca")
	files, errFiles := ca.Issue("node", time.Hour, x509.ExtKeyUsageServerAuth)
	pair, errPair := tls.LoadX509KeyPair(files.Cert, files.Key)
	trusting, errTrust := secure.Outgoing(secure.Files{CA: files.CA})
	ln, errListen := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}})
	if err := errors.Join(errCA, errFiles, errPair, errTrust, errListen); err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for _, c := range []struct {
		name   string
		config *tls.Config
		want   string
	}{
		{"locks.example:6379", trusting, "lacks locks.example: add it to the node's --tls-names"},
		{ln.Addr().String(), &tls.Config{RootCAs: x509.NewCertPool()}, "give --cacert the output of redfence cluster ca"},
	} {
		go func() {
			if conn, err := ln.Accept(); err == nil {
				defer conn.Close()
				_ = conn.(*tls.Conn).Handshake() // the proxy refuses it
			}
		}()
		var d nodeDialer
		d.tls.Store(c.config)
		if _, err := d.dial(t.Context(), c.name, ln.Addr().String()); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}
