package connect

import (
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
)

// TestTLSWithStaleDNS: a node's name still resolves to its old IP address. The node is reached at the IP address that it has
// connected from, if its certificate has its name.
func TestTLSWithStaleDNS(t *testing.T) {
	for name, want := range map[string]string{"n2.example": "", "other.example": "not n2.example"} {
		t.Run(name, func(t *testing.T) {
			ca, err := securetest.New(t.TempDir(), "ca")
			if err != nil {
				t.Fatal(err)
			}
			files, err1 := ca.IssueWith("node", func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = []string{name}, nil })
			id, err2 := secure.Open(files, slog.New(slog.DiscardHandler))
			l, err3 := net.Listen("tcp", "127.0.0.1:0")
			store, err4 := peers.OpenStore(storage.NewMemory(), nil, peers.Identity{InitialMembers: map[string]peers.Record{
				"n2": {Disk: "d", Raft: "n2.example:7379"},
			}})
			if err := errors.Join(err1, err2, err3, err4); err != nil {
				t.Fatal(err)
			}
			network{}.openPort(t, "n2", func(c *Config) {
				c.TLS, c.NewListener = id, func(string) (net.Listener, error) { return l, nil }
			})
			n1 := network{}.openPort(t, "n1", func(c *Config) {
				c.TLS, c.Peers = id, store
				c.DialAddr = func(ctx context.Context, addr string) (net.Conn, error) {
					if addr != "127.0.0.1:7379" {
						return nil, syscall.ECONNREFUSED
					}
					return new(net.Dialer).DialContext(ctx, "tcp", l.Addr().String())
				}
			})
			store.NoteHost("n2", l.Addr())
			conn, err := n1.Dial("n2", time.Minute)
			if err == nil {
				err = conn.Close()
			}
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}
