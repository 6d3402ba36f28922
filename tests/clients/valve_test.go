package clients_test

import (
	"bytes"
	"io"
	"net"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// A valve relays the connections of a worker. It can hold back the replies on one of them, so that a disturbance hits an exact step.
type valve struct {
	t    *testing.T
	addr string

	mu      sync.Mutex
	ofLocks map[*net.TCPConn]bool // the open connections that have carried lock commands
	trigger *regexp.Regexp
	shut    *net.TCPConn // the connection whose traffic has matched the trigger
	held    []byte       // its replies since then
	blpops  int
	first   time.Time // of the first request
}

func startValve(t *testing.T, target string) *valve {
	v := &valve{t: t, ofLocks: map[*net.TCPConn]bool{}}
	l, err := relay.Listen("127.0.0.1:0", func(client *net.TCPConn) {
		defer client.Close()
		server, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		defer server.Close()
		go func() {
			_, _ = io.Copy(tap(func(data []byte) { v.reply(client, data) }), server) // until either side closes
			client.Close()
		}()
		_, _ = io.Copy(server, io.TeeReader(client, tap(func(data []byte) { v.request(client, data) })))
	})
	check(t, err)
	t.Cleanup(func() { l.Close() })
	v.addr = l.Addr().String()
	return v
}

func (v *valve) request(client *net.TCPConn, data []byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.match(client, data)
	if v.first.IsZero() {
		v.first = time.Now()
	}
	if bytes.Contains(data, []byte("LOCK.")) {
		v.ofLocks[client] = true
	}
	v.blpops += bytes.Count(bytes.ToUpper(data), []byte("BLPOP"))
}

func (v *valve) reply(client *net.TCPConn, data []byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.match(client, data)
	if v.shut == client {
		v.held = append(v.held, data...)
	} else {
		_, _ = client.Write(data) // the other direction notices a closed connection
	}
}

func (v *valve) match(client *net.TCPConn, data []byte) {
	if v.trigger != nil && v.trigger.Match(data) {
		v.trigger, v.shut = nil, client
	}
}

// shutAt opens the valve, calls cause, and returns when a request or a reply has matched the pattern. It is then shut for that connection.
func (v *valve) shutAt(pattern string, cause func()) {
	v.t.Helper()
	v.openUntil(regexp.MustCompile(pattern))
	cause()
	process.Until(v.t, "the traffic matches "+pattern, func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()
		return v.trigger == nil
	})
}

// open delivers the held replies in one write.
func (v *valve) open() { v.openUntil(nil) }

func (v *valve) openUntil(trigger *regexp.Regexp) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.shut != nil {
		_, _ = v.shut.Write(v.held) // the client may have closed it
	}
	v.trigger, v.shut, v.held = trigger, nil, nil
}

// reset sends RST on the connections for locks.
func (v *valve) reset() {
	v.mu.Lock()
	defer v.mu.Unlock()
	for client := range v.ofLocks {
		_ = client.SetLinger(0) // it may be closed
		client.Close()
	}
	clear(v.ofLocks)
}

func (v *valve) firstRequest() time.Time {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.first
}

func (v *valve) countBLPOPs() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.blpops
}
