package relay

import (
	"io"
	"net"
)

// Action is what a relay does with the bytes of one read.
type Action int

// The results of a Hook.
const (
	Forward    Action = iota
	Discard           // the connection stays open
	Disconnect        // close the connection instead of forwarding
)

// Hook sees the bytes of each read in one direction of a connection. It may block to delay them, and must not keep them.
// A nil Hook forwards everything.
type Hook func(data []byte) Action

// Hooks returns the hooks of a new connection. The two run concurrently.
type Hooks func() (request, reply Hook)

// copy forwards bytes until either side fails or the hook disconnects.
func (h Hook) copy(to net.Conn, from io.Reader) {
	for buffer := make([]byte, 64<<10); ; {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		action := Forward
		if h != nil {
			action = h(buffer[:n])
		}
		if action == Forward {
			_, err = to.Write(buffer[:n])
		}
		if err != nil || action == Disconnect {
			return
		}
	}
}
