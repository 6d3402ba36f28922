package process_test

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestProxyProtocolIsRefused sends the headers of a load balancer to each kind of port of a node and of a proxy. Nothing behind a header
// may run, and no reply but one error may come.
func TestProxyProtocolIsRefused(t *testing.T) {
	t.Parallel()
	_, files := certified(t)
	addrs, tls := freeport.Addrs(t, 3), []string{"--tls-cert-file", files.Cert, "--tls-key-file", files.Key}
	n := process.New(t, 1, tls...).Nodes[0]
	n.Args = append(n.Args, "--listen", n.Client+",tls://"+addrs[0], "--sentinel-listen", addrs[1])
	n.Start()
	n.Ready()
	p := process.NewProxy(t, n.Client, tls...)
	p.Args = append(p.Args, "--listen", p.Client+",tls://"+addrs[2])
	p.Start()
	p.Ready()
	const version2 = "\r\n\r\n\x00\r\nQUIT\n"
	for _, addr := range append(addrs, n.Client, n.Seats[0], p.Client, p.Seats[0]) {
		for _, header := range []string{
			"PROXY TCP4 192.0.2.1 192.0.2.2 5000 6379\r\n", "PROXY TCP6 ::1 ::1 5000 6379\r\n", "PROXY UNKNOWN\r\n",
			version2 + "\x21\x11\x00\x0c\xc0\x00\x02\x01\xc0\x00\x02\x02\x13\x88\x18\xeb", version2 + "\x20\x00\x00\x00",
		} {
			conn := must(net.Dial("tcp", addr))
			conn.SetDeadline(time.Now().Add(process.Wait))
			io.WriteString(conn, header+"\r\nSET door bob\r\n")
			got, err := io.ReadAll(conn)
			conn.Close()
			refusal := strings.Count(string(got), "\n") == 1 && strings.HasPrefix(string(got), "-ERR Protocol error: the PROXY protocol")
			if len(got) > 0 && !refusal || errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%q to %s: %q, %v", header, addr, got, err)
			}
		}
	}
	if got := n.Redis().Do(t.Context(), "LOCK.INFO", "door"); got.Val() != nil {
		t.Error(got)
	}
	for _, who := range []*process.Node{n, p} {
		process.Until(t, "the log names the cause for plain ports and for TLS", func() bool {
			return strings.Contains(who.Log(), "sent a PROXY protocol header") && strings.Contains(who.Log(), "PROXY protocol is not supported")
		})
	}
}
