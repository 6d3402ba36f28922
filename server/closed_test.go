package server

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/closing"
)

// TestCommandsOfAClosedClientRun checks that commands that have arrived are executed, even if their client closes while the first
// one waits for the log and no reply can be written. The last one may be a release.
func TestCommandsOfAClosedClientRun(t *testing.T) {
	for _, space := range []uint8{fsm.SharedSpace, 1} {
		for _, reset := range []bool{false, true} {
			t.Run(fmt.Sprintf("keyspace %d, reset %v", space, reset), func(t *testing.T) {
				ts := serveFake(t, Config{})
				addr := ts.listen(t, space)
				waits, closed := make(chan struct{}), make(chan struct{})
				first := sync.OnceFunc(func() { close(waits); <-closed })
				ts.fake.single, ts.fake.before = true, func([]fsm.Command) { first() }
				var socket *net.TCPConn
				p := dialAs(t, addr, func(c net.Conn) net.Conn { socket = c.(*net.TCPConn); return clientEnd(c) })
				p.write("SET vote v NX PX 30000\r\n")
				<-waits
				p.write(strings.Join(numbered("SET lease%d v NX PX 30000\r\nINCR n\r\n", 10), "") + "DEL vote\r\n") // the reply to each grant is flushed
				if reset {
					socket.SetLinger(0)
				}
				socket.Close()
				close(closed)
				eventually(t, func() bool { return ts.conns.size() == 0 })
				dial(t, addr).want("MGET n vote", "*2\r\n$2\r\n10\r\n$-1\r\n")
			})
		}
	}
}

// TestRepliesToAClosedClientAreBounded checks that a pipeline with large replies ends soon after its client has closed.
func TestRepliesToAClosedClientAreBounded(t *testing.T) {
	ts := serveFake(t, Config{})
	closed := make(chan struct{})
	ts.fake.single, ts.fake.before = true, func([]fsm.Command) { <-closed }
	var socket *net.TCPConn
	p := dialAs(t, ts.addr, func(c net.Conn) net.Conn { socket = c.(*net.TCPConn); return clientEnd(c) })
	p.want("PING", "+PONG\r\n")
	p.write("SETRANGE k 100000 x\r\n" + strings.Repeat("GETEX k PERSIST\r\n", 400) + "SET last v\r\n")
	socket.SetLinger(0)
	socket.Close()
	close(closed)
	eventually(t, func() bool { return ts.conns.size() == 0 })
	dial(t, ts.addr).want("EXISTS k last", ":1\r\n")
}

// TestCloseReasons: each way in which a connection ends is counted once, and logged, under its own reason.
func TestCloseReasons(t *testing.T) {
	manual, err := os.ReadFile("../docs/operations.md")
	for _, why := range closing.All {
		if !bytes.Contains(manual, []byte("| `"+why.Label+"` |")) {
			t.Errorf("the manual lacks the reason %s (%v)", why.Label, err)
		}
	}
	for _, tt := range []struct {
		reason, client, operator string
		node                     func(*Server)
	}{
		{reason: "client", client: "QUIT"},
		{reason: "protocol_error", client: `GET "k`},
		{reason: "protocol_error", client: "POST / HTTP/1.1"},
		{reason: "idle_timeout", operator: "CONFIG SET timeout 1"},
		{reason: "killed", operator: "CLIENT KILL USER app"},
		{reason: "killed", client: "BLPOP k 0", operator: "CLIENT KILL USER app"},
		{reason: "access_revoked", operator: "ACL DELUSER app"},
		{reason: "maxclients", client: "AUTH full pw"},
		{reason: "node_unavailable", client: "SUBSCRIBE a", node: (*Server).CutOff},
		{reason: "node_unavailable", client: "BLPOP k 0", node: (*Server).CutOff},
		{reason: "missed_events", client: "SUBSCRIBE a", node: (*Server).DropSubscribers},
		{reason: "shutdown", node: func(s *Server) { s.conns.closeAll() }},
	} {
		t.Run(tt.reason, func(t *testing.T) {
			var log bytes.Buffer
			ts := serveFake(t, Config{Log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
			operator := dial(t, ts.addr)
			operator.want("ACL SETUSER app on >pw ~* &* +@all", saidOK)
			operator.want("ACL SETUSER full on >pw maxclients=1", saidOK)
			as(t, ts.addr, "full", "pw")
			p := as(t, ts.addr, "app", "pw")
			if tt.client != "" {
				p.write(tt.client + "\r\n")
			}
			if tt.client != "" && (tt.operator != "" || tt.node != nil) {
				eventually(t, func() bool { return ts.stats.Blocked.Load() > 0 || len(ts.conns.matching(isSubscriber)) > 0 })
			}
			if tt.operator != "" {
				operator.do(tt.operator)
			} else if tt.node != nil {
				tt.node(ts.Server)
			}
			p.closed()
			stop(t, ts)
			if want := "user=app reason=" + tt.reason + "\n"; strings.Count(log.String(), want) != 1 {
				t.Errorf("no %q in %s", want, &log)
			}
			want := fmt.Sprintf("redfence_connections_closed_total{reason=%q} %d\n", tt.reason, strings.Count(log.String(), "reason="+tt.reason+"\n"))
			if _, page := get(t, ts.Handler(), "/metrics"); !strings.Contains(page, want) {
				t.Errorf("no %q in /metrics", want)
			}
		})
	}
}

// A client that hangs up after a refused HELLO was closed for the limit.
func TestRefusedHelloCountsAsMaxClients(t *testing.T) {
	ts := serveFake(t, Config{})
	dial(t, ts.addr).want("ACL SETUSER full on >pw maxclients=1", saidOK)
	as(t, ts.addr, "full", "pw")
	p := dial(t, ts.addr)
	p.do("HELLO 3 AUTH full pw")
	p.c.Close()
	eventually(t, func() bool { return ts.stats.Closed[closing.MaxClients].Load() == 1 })
}

// A refused Sentinel client is never among the clients.
func TestRefusedSentinelClientIsNotListed(t *testing.T) {
	ts := serveFake(t, Config{MaxClients: 1})
	dial(t, ts.addr).want("PING", "+PONG\r\n")
	near, far := net.Pipe()
	defer near.Close()
	go ts.acceptClient(far, endpoint{sentinel: true})
	expect(t, near, "-ERR max") // the rest of the error is still being written
	if n := ts.conns.size(); n != 1 {
		t.Errorf("%d clients are connected", n)
	}
}
