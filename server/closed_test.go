package server

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/redfence/redfence/fsm"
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
				eventually(t, func() bool { return ts.connectionCount() == 0 })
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
	eventually(t, func() bool { return ts.connectionCount() == 0 })
	dial(t, ts.addr).want("EXISTS k last", ":1\r\n")
}
