package connect

import (
	"bytes"
	"crypto/tls"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/tests/bubble"
)

// end has the settings of one end of a connection.
type end struct {
	version  wire.Version
	secrets  string // with commas between them
	optional bool
}

func (e end) set(log *bytes.Buffer) func(*Config) {
	return func(c *Config) {
		c.Version = e.version
		if e.secrets != "" {
			c.Secrets = strings.Split(e.secrets, ",")
		}
		c.SecretOptional, c.Log = e.optional, slog.New(slog.NewTextHandler(log, nil))
		c.Refused = func(r *Refusal, _ byte) { c.Log.Warn(r.Error()) }
	}
}

// TestClusterSecret checks which nodes accept each other, and that both log the reason if they don't.
func TestClusterSecret(t *testing.T) {
	const old, latest = wire.Oldest, wire.Latest
	for _, c := range []struct {
		name             string
		dialer, acceptor end
		here, there      string // what the dialer and the acceptor log, "" if they accept each other
	}{
		{"none", end{latest, "", false}, end{latest, "", false}, "", ""},
		{"none, older dialer", end{old, "", false}, end{latest, "", false}, "", ""},
		{"none, older acceptor", end{latest, "", false}, end{old, "", false}, "", ""},
		{"the same", end{latest, "a", false}, end{latest, "a", false}, "", ""},
		{"another", end{latest, "a", false}, end{latest, "b", false}, "different cluster secrets", "different cluster secrets"},
		{"another, optional", end{latest, "a", true}, end{latest, "b", true}, "different cluster secrets", "different cluster secrets"},
		{"dialer has none", end{latest, "", false}, end{latest, "a", false}, "has no cluster secret", "has no cluster secret"},
		{"acceptor has none", end{latest, "a", false}, end{latest, "", false}, "has no cluster secret", "has no cluster secret"},
		{"older dialer", end{old, "", false}, end{latest, "a", false}, "has no cluster secret", "has no cluster secret"},
		{"older acceptor", end{latest, "a", false}, end{old, "", false}, "has no cluster secret", "has no cluster secret"},
		{"optional, dialer has none", end{latest, "", false}, end{latest, "a", true}, "", ""},
		{"optional, acceptor has none", end{latest, "a", true}, end{latest, "", false}, "", ""},
		{"optional, older dialer", end{old, "", false}, end{latest, "a", true}, "", ""},
		{"optional, older acceptor", end{latest, "a", true}, end{old, "", false}, "", ""},
		{"optional dialer", end{latest, "a", true}, end{latest, "a", false}, "", ""},
		{"optional acceptor", end{latest, "a", false}, end{latest, "a", true}, "", ""},
		{"new one is known", end{latest, "old,new", false}, end{latest, "new,old", false}, "", ""},
		{"old one is known", end{latest, "new,old", false}, end{latest, "old,new", false}, "", ""},
		{"dialer has only the old one", end{latest, "old", false}, end{latest, "new,old", false}, "", ""},
		{"old one is gone", end{latest, "new", false}, end{latest, "new,old", false}, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var here, there bytes.Buffer
				n := network{}
				n1 := n.openPort(t, "n1", c.dialer.set(&here))
				n.openPort(t, "n2", c.acceptor.set(&there))
				conn, err := n1.Dial("n2", time.Second)
				if err == nil {
					conn.Close()
				}
				synctest.Wait()
				if accepted := err == nil; accepted != (c.here == "") {
					t.Errorf("the dialer gets %v", err)
				}
				if !strings.Contains(here.String(), c.here) || !strings.Contains(there.String(), c.there) {
					t.Errorf("the dialer logs %s\nthe acceptor logs %s", &here, &there)
				}
				if strings.Contains(here.String()+there.String(), "secrets=") {
					t.Error("a secret is logged")
				}
			})
		})
	}
}

// stranger has a connection to the port of a node with the secret "a".
type stranger struct {
	t *testing.T
	net.Conn
}

func (s stranger) send(h wire.Handshake) wire.Handshake {
	s.t.Helper()
	h.Version, h.Arch = wire.Latest, runtime.GOARCH
	if _, err := s.Write(h.Append(nil)); err != nil {
		s.t.Fatal(err)
	}
	answer, err := wire.ReadHandshake(s)
	if err != nil {
		s.t.Fatal(err)
	}
	return answer
}

// binding returns the channel binding of the connection, after its first send.
func (s stranger) binding() string {
	s.t.Helper()
	binding, err := bindingOf(s.Conn)
	if err != nil {
		s.t.Fatal(err)
	}
	return binding
}

// TestStrangerProvesNothing checks that a node with a cluster secret does nothing for an end that has only heard others: one that
// says nothing, repeats a proof, or sends back the node's own.
func TestStrangerProvesNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, done := network{}, ""
		n1 := n.openPort(t, "n1", func(c *Config) {
			c.Secrets = []string{"a"}
			c.UnknownNode = func() { done += "asked who the node is;" }
			c.ServeControl = func(conn net.Conn) { done += "served;"; conn.Close() }
		})
		connect := func() stranger {
			conn, err := n.Dial(t.Context(), "n1")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
			return stranger{t, tls.Client(conn, anonymousConfig())}
		}
		for _, code := range []byte{wire.ForControl, wire.ForRaft, wire.ForCommands} {
			// n1 proves itself only to a node that has proved itself.
			hello := wire.Handshake{Version: wire.Latest, Code: code, Cluster: "c", Node: "n9", Disk: "d", Arch: runtime.GOARCH, Nonce: wire.NewNonce()}
			if got := connect().send(wire.Handshake{Code: code, Cluster: "c", Node: "n9", Disk: "d"}); got.Code != wire.NoSecret {
				t.Errorf("purpose %d: without a secret the verdict is %d", code, got.Code)
			}
			first := connect()
			challenge := first.send(hello)
			if challenge.Code != wire.Challenge || challenge.Proof != "" {
				t.Fatalf("purpose %d: got %+v", code, challenge)
			}
			proof := wire.Prove("a", wire.DialerSide+first.binding(), hello, challenge)
			for name, wrong := range map[string]func(challenge wire.Handshake, binding string) string{
				"replayed":     func(wire.Handshake, string) string { return proof },
				"reflected":    func(c wire.Handshake, b string) string { return wire.Prove("a", wire.AcceptorSide+b, hello, c) },
				"empty":        func(wire.Handshake, string) string { return "" },
				"of no secret": func(c wire.Handshake, b string) string { return wire.Prove("", wire.DialerSide+b, hello, c) },
			} {
				conn := connect()
				itsChallenge := conn.send(hello)
				wrongProof := wrong(itsChallenge, conn.binding())
				if got := conn.send(wire.Handshake{Code: code, Proof: wrongProof}); got.Code != wire.OtherSecret || got.Proof != "" {
					t.Errorf("purpose %d: a proof that is %s gets %+v", code, name, got)
				}
			}
			synctest.Wait()
			if done != "" {
				t.Errorf("purpose %d: before a proof n1 has %s", code, done)
			}
			answer := first.send(wire.Handshake{Code: code, Proof: proof})
			if answer.Code == wire.OtherSecret || answer.Code == wire.NoSecret || answer.Proof == "" {
				t.Errorf("purpose %d: after the right proof n1 says %+v", code, answer)
			}
			synctest.Wait()
			if done == "" {
				t.Errorf("purpose %d: nothing was done after the proof", code)
			}
			done = ""
		}
		if addrs := n1.Peers.Addresses("n2"); len(addrs) != 1 {
			t.Errorf("n2 has the addresses %v", addrs)
		}
	})
}

// TestImpostorIsRefused checks that a node with a cluster secret believes nothing that it is told at an address where no other
// node has proved itself.
func TestImpostorIsRefused(t *testing.T) {
	for _, verdict := range []byte{wire.Accepted, wire.UnknownNode, wire.OtherCluster, wire.Challenge} {
		bubble.Test(t, func(t *testing.T) {
			n := network{"n2": make(chan net.Conn)}
			var refused *Refusal
			n1 := n.openPort(t, "n1", func(c *Config) {
				c.Secrets = []string{"a"}
				c.Refused = func(r *Refusal, _ byte) { refused = r }
			})
			go func() {
				conn := tls.Server(<-n["n2"], anonymousConfig())
				h, err := wire.ReadHandshake(conn)
				h = wire.Handshake{Version: wire.Latest, Code: verdict, Cluster: "c", Node: "n2", Disk: "d", Arch: h.Arch, Nonce: h.Nonce}
				for ; err == nil; h, err = wire.ReadHandshake(conn) {
					// The second answer sends the dialer's own proof back.
					h.Code, h.Cluster, h.Node, h.Disk = verdict, "c", "n2", "d"
					conn.Write(h.Append(nil))
				}
				conn.Close()
			}()
			if conn, err := n1.Dial("n2", time.Second); err == nil {
				conn.Close()
				t.Errorf("verdict %d: the node is accepted", verdict)
			}
			if refused == nil || !refused.ByUs || refused.Verdict != wire.OtherSecret {
				t.Errorf("verdict %d: got %v", verdict, refused)
			}
		})
	}
}
