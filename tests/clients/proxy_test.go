package clients_test

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redfence/redfence/tests/freeport"
)

// A proxy forwards the connections of one worker to a node, and drops traffic on request.
type proxy struct {
	addr   string
	silent atomic.Bool // nothing passes, and the connections stay open

	mu     sync.Mutex
	doomed []string // the reply to the next request with each of these words is lost
}

func startProxy(t *testing.T, target string) *proxy {
	t.Helper()
	l, err := net.Listen("tcp", freeport.Addrs(t, 1)[0])
	check(t, err)
	t.Cleanup(func() { _ = l.Close() })
	p := &proxy{addr: l.Addr().String()}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go p.carry(client, target)
		}
	}()
	return p
}

// loseReplies closes the connection in place of the reply, once for each word.
func (p *proxy) loseReplies(words ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.doomed = words
}

// pending returns the words that no request has had yet.
func (p *proxy) pending() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.doomed
}

func (p *proxy) dooms(request []byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, word := range p.doomed {
		if bytes.Contains(request, []byte(word)) {
			p.doomed = append(p.doomed[:i:i], p.doomed[i+1:]...)
			return true
		}
	}
	return false
}

func (p *proxy) carry(client net.Conn, target string) {
	server, err := net.Dial("tcp", target)
	if err != nil {
		_ = client.Close()
		return
	}
	var doomed atomic.Bool
	go p.copy(client, server, func([]byte) bool { return !doomed.Load() })
	p.copy(server, client, func(request []byte) bool {
		if p.dooms(request) {
			doomed.Store(true)
		}
		return true
	})
}

// copy forwards bytes until an error, or until pass refuses them. It then closes both connections.
func (p *proxy) copy(to, from net.Conn, pass func([]byte) bool) {
	defer func() { _, _ = to.Close(), from.Close() }()
	for buffer := make([]byte, 64<<10); ; {
		n, err := from.Read(buffer)
		if err != nil || !pass(buffer[:n]) {
			return
		}
		if p.silent.Load() {
			continue
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}
