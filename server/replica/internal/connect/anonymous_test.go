package connect

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/tests/bubble"
)

// beyondLoopback is a connection that seems to leave the machine.
type beyondLoopback struct{ net.Conn }

func (beyondLoopback) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

func TestWhichLinksHaveTLS(t *testing.T) {
	const latest, old = wire.Latest, wire.Oldest
	for _, c := range []struct {
		name             string
		dialer, acceptor end
		remote           bool
		want             string
	}{
		{"a secret", end{latest, "a", false}, end{latest, "a", false}, false, "TLS"},
		{"an optional secret", end{latest, "a", true}, end{latest, "", false}, false, "TLS"},
		{"no secret on loopback", end{latest, "", false}, end{latest, "", false}, false, "plain"},
		{"no secret on a network", end{latest, "", false}, end{latest, "", false}, true, "TLS"},
		{"no secret, older acceptor", end{latest, "", false}, end{old, "", false}, true, "TLS"},
		{"older acceptor", end{latest, "a", false}, end{old, "a", false}, true, "TLS"},
		{"older dialer", end{old, "a", false}, end{latest, "a", false}, true, "TLS"},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				n := network{}
				open := func(node string, e end) *Port {
					return n.openPort(t, node, func(config *Config) {
						e.set(new(bytes.Buffer))(config)
						config.DialAddr = func(ctx context.Context, addr string) (net.Conn, error) {
							conn, err := n.Dial(ctx, addr)
							if c.remote {
								conn = beyondLoopback{conn}
							}
							return conn, err
						}
					})
				}
				open("n2", c.acceptor)
				got := "refused"
				conn, _, err := open("n1", c.dialer).DialNode(t.Context(), wire.ForRaft, "n2")
				if err == nil {
					defer conn.Close()
					got = map[uint16]string{0: "plain", tls.VersionTLS13: "TLS"}[stateOf(conn).Version]
				}
				if got != c.want {
					t.Errorf("the link is %s (%v), want %s", got, err, c.want)
				}
			})
		})
	}
}

// TestTooOldNodeIsNamed dials a node that speaks no TLS, and refuses each handshake with its own version, as those before wire.Oldest do.
func TestTooOldNodeIsNamed(t *testing.T) {
	for name, secrets := range map[string]string{"plain text": "", "TLS": "a"} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				n := network{}
				n1 := n.openPort(t, "n1", end{wire.Latest, secrets, false}.set(&log))
				n.serve(t, "n2", func(conn net.Conn) {
					if _, err := wire.ReadHandshake(conn); err == nil {
						conn.Write((&wire.Handshake{Version: wire.Oldest - 1, Code: wire.OtherVersion}).Append(nil))
					}
				})
				_, err := n1.Dial("n2", time.Second)
				if r, ok := errors.AsType[*Refusal](err); !ok || r.Verdict != wire.TooOld {
					t.Errorf("got %v, want a refusal of the version", err)
				}
				if !strings.Contains(log.String(), wire.UpgradeSteps) {
					t.Errorf("the dialer logs %q", &log)
				}
			})
		})
	}
}

// serve calls handle for each connection to an address, and closes that connection afterwards.
func (n network) serve(t *testing.T, addr string, handle func(net.Conn)) {
	conns := make(chan net.Conn)
	n[addr] = conns
	go func() {
		for {
			select {
			case conn := <-conns:
				go func() {
					defer conn.Close()
					handle(conn)
				}()
			case <-t.Context().Done():
				return
			}
		}
	}()
}

// intercept puts a process between the other nodes and n2. It calls between with both ends of each connection.
func (n network) intercept(t *testing.T, between func(dialer, acceptor net.Conn)) {
	real := network{"n2": n["n2"]}
	n.serve(t, "n2", func(dialer net.Conn) {
		acceptor, _ := real.Dial(context.Background(), "n2")
		defer acceptor.Close()
		between(dialer, acceptor)
	})
}

func relay(a, b io.ReadWriter) {
	done := make(chan struct{}, 2)
	for _, ends := range [][2]io.ReadWriter{{a, b}, {b, a}} {
		go func() {
			io.Copy(ends[0], ends[1])
			done <- struct{}{}
		}()
	}
	<-done
}

// TestNoProcessGetsBetweenNodes checks that one without the secret can't read or change their messages.
func TestNoProcessGetsBetweenNodes(t *testing.T) {
	for name, c := range map[string]struct {
		between func(dialer, acceptor net.Conn)
		logged  string
	}{
		"with a TLS session to each": {func(dialer, acceptor net.Conn) {
			relay(tls.Server(dialer, anonymousConfig()), tls.Client(acceptor, anonymousConfig()))
		}, "different cluster secrets"},
		"with plain text to the acceptor": {func(dialer, acceptor net.Conn) {
			relay(tls.Server(dialer, anonymousConfig()), acceptor)
		}, "it connected without TLS"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				n, both := network{}, end{wire.Latest, "a", false}
				n1 := n.openPort(t, "n1", both.set(new(bytes.Buffer)))
				real := network{}
				real.openPort(t, "n2", both.set(&log))
				n["n2"] = real["n2"]
				n.intercept(t, c.between)
				if conn, err := n1.Dial("n2", time.Second); err == nil {
					conn.Close()
					t.Error("the nodes accept each other")
				}
				synctest.Wait()
				if !strings.Contains(log.String(), c.logged) {
					t.Errorf("the acceptor logs %q", &log)
				}
			})
		})
	}
}

// TestFailedHandshakeIsNoReasonForPlainText covers a link without a secret, on which the first connection is damaged.
func TestFailedHandshakeIsNoReasonForPlainText(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, real := network{}, network{}
		n1 := n.openPort(t, "n1", func(c *Config) {
			c.DialAddr = func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := n.Dial(ctx, addr)
				return beyondLoopback{conn}, err
			}
		})
		real.openPort(t, "n2", nil)
		n["n2"] = real["n2"]
		var first sync.Once
		n.intercept(t, func(dialer, acceptor net.Conn) {
			first.Do(func() { dialer.Close() })
			relay(dialer, acceptor)
		})
		if conn, err := n1.Dial("n2", time.Second); err == nil {
			conn.Close()
			t.Error("the nodes speak plain text")
		} else if strings.Contains(err.Error(), wire.UpgradeSteps) {
			t.Errorf("a current node is taken for an old one: %v", err)
		}
	})
}

// TestPeersWithOneKeyExchange covers a node of 0.8.0, which has only X25519, and one in FIPS 140 mode, which has only P-256.
func TestPeersWithOneKeyExchange(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for _, curve := range []tls.CurveID{tls.X25519, tls.CurveP256} {
		peer := anonymousConfig().Clone()
		peer.CurvePreferences = []tls.CurveID{curve}
		for _, ends := range [][2]*tls.Config{{peer, anonymousConfig()}, {anonymousConfig(), peer}} {
			near, err := net.Dial("tcp", ln.Addr().String()) // a net.Pipe would block when both ends write, as after a HelloRetryRequest
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				if far, err := ln.Accept(); err == nil {
					defer far.Close()
					_ = tls.Server(far, ends[1]).Handshake() // the dialer reports a failure
				}
			}()
			if err := tls.Client(near, ends[0]).Handshake(); err != nil {
				t.Errorf("%v, the peer dials: %v: %v", curve, ends[0] == peer, err)
			}
			near.Close()
		}
	}
}
