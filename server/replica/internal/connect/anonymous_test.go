package connect

import (
	"bytes"
	"context"
	"crypto/tls"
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

const legacyVersion = wire.AnonymousTLS - 1

// beyondLoopback is a connection that seems to leave the machine.
type beyondLoopback struct{ net.Conn }

func (beyondLoopback) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

// TestWhichLinksHaveTLS also checks that the nodes refuse plain text once the log shows that all are upgraded.
func TestWhichLinksHaveTLS(t *testing.T) {
	const latest, old = wire.Latest, legacyVersion
	for _, c := range []struct {
		name             string
		dialer, acceptor end
		remote, upgraded bool
		want             string
	}{
		{"a secret", end{latest, "a", false}, end{latest, "a", false}, false, false, "TLS"},
		{"an optional secret", end{latest, "a", true}, end{latest, "", false}, false, true, "TLS"},
		{"no secret on loopback", end{latest, "", false}, end{latest, "", false}, false, true, "plain"},
		{"no secret on a network", end{latest, "", false}, end{latest, "", false}, true, false, "TLS"},
		{"no secret, older acceptor", end{latest, "", false}, end{old, "", false}, true, false, "plain"},
		{"older acceptor", end{latest, "a", false}, end{old, "a", false}, true, false, "plain"},
		{"older dialer", end{old, "a", false}, end{latest, "a", false}, true, false, "plain"},
		{"older acceptor after the upgrade", end{latest, "a", false}, end{old, "a", false}, true, true, "refused"},
		{"older dialer after the upgrade", end{old, "a", false}, end{latest, "a", false}, true, true, "refused"},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				n := network{}
				open := func(node string, e end) *Port {
					return n.openPort(t, node, func(config *Config) {
						e.set(new(bytes.Buffer))(config)
						if c.upgraded {
							config.EntryVersion = e.version.EntryVersion
						}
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

// TestOlderNodeIsAStrangerAfterTheUpgrade checks that a control request in plain text can't change an upgraded cluster.
func TestOlderNodeIsAStrangerAfterTheUpgrade(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, strangers := network{}, make(chan bool, 1)
		n.openPort(t, "n2", func(c *Config) {
			end{wire.Latest, "a", false}.set(new(bytes.Buffer))(c)
			c.EntryVersion = wire.Latest.EntryVersion
			c.ServeControl = func(conn net.Conn) {
				strangers <- IsStranger(conn)
				conn.Close()
			}
		})
		for _, version := range []wire.Version{legacyVersion, wire.Latest} {
			conn, err := n.openPort(t, "n1", end{version, "a", false}.set(new(bytes.Buffer))).DialControl(t.Context(), "n2", "n2")
			if err != nil {
				t.Fatal(err)
			}
			conn.Close()
			if got := <-strangers; got != (version == legacyVersion) {
				t.Errorf("version %d: IsStranger returned %t", version, got)
			}
		}
	})
}

// intercept puts a process between the other nodes and n2. It calls between with both ends of each connection.
func (n network) intercept(t *testing.T, between func(dialer, acceptor net.Conn)) {
	real, fake := network{"n2": n["n2"]}, make(chan net.Conn)
	n["n2"] = fake
	go func() {
		for {
			select {
			case dialer := <-fake:
				acceptor, _ := real.Dial(context.Background(), "n2")
				go func() {
					defer dialer.Close()
					defer acceptor.Close()
					between(dialer, acceptor)
				}()
			case <-t.Context().Done():
				return
			}
		}
	}()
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
		"as an older node": {func(dialer, acceptor net.Conn) {
			hello, err := wire.ReadHandshake(dialer)
			switch {
			case err != nil: // it has begun with TLS
			case hello.Version > legacyVersion:
				dialer.Write((&wire.Handshake{Version: legacyVersion, Code: wire.OtherVersion}).Append(nil))
			default:
				acceptor.Write(hello.Append(nil))
				relay(dialer, acceptor)
			}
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
		}
	})
}
