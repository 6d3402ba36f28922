package resp

import (
	"bytes"
	"net"
	"testing"
)

// narrow is a socket that takes three bytes without waiting.
type narrow struct {
	net.Conn
	bytes.Buffer
}

func (n *narrow) Read([]byte) (int, error)    { return 0, net.ErrClosed }
func (n *narrow) Write(b []byte) (int, error) { return n.Buffer.Write(b) }

func (n *narrow) TryWrite(b []byte) int {
	written, _ := n.Write(b[:min(len(b), 3)])
	return written
}

func TestMessageWaitsForTheRestOfAReply(t *testing.T) {
	socket, totals := &narrow{}, &Totals{}
	var w replyWriter
	w.init(socket, totals, totals.users.join(""))
	reply := []byte("+first\r\n")
	reply = reply[w.tryWrite(socket, reply):]
	w.push([]byte(">message\r\n"))
	if err := w.write(reply, false); err != nil {
		t.Fatal(err)
	}
	if n := w.tryWrite(socket, []byte("+second\r\n")); n != 0 {
		t.Errorf("%d bytes have overtaken a message", n)
	}
	if err := w.write(nil, false); err != nil || socket.String() != "+first\r\n>message\r\n" {
		t.Errorf("the client has received %q, %v", socket.String(), err)
	}
}
