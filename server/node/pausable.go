package node

import (
	"net"
	"sync"

	"github.com/redfence/redfence/server"
)

// pausable is a TCP listener that can refuse connections for a time. Only that makes a driver try the next address of a DNS name: after an
// error reply or a closed connection it returns to the same one. It is safe for concurrent use.
type pausable struct {
	addr net.Addr

	mu      sync.Mutex
	changed sync.Cond
	open    net.Listener // nil while it is paused, and after Close
	closed  bool
}

func newPausable(ln net.Listener) *pausable {
	p := &pausable{addr: ln.Addr(), open: ln}
	p.changed.L = &p.mu
	return p
}

// pause closes the socket, or opens it again.
func (p *pausable) pause(paused bool) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer p.changed.Broadcast()
	switch {
	case paused && p.open != nil:
		p.open, err = nil, p.open.Close()
	case !paused && p.open == nil && !p.closed:
		p.open, err = server.Listen(p.addr.String())
	}
	return err
}

// await returns the socket once it is open, or nil after Close.
func (p *pausable) await() net.Listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.open == nil && !p.closed {
		p.changed.Wait()
	}
	return p.open
}

// Accept waits for the next connection, also through a pause.
func (p *pausable) Accept() (net.Conn, error) {
	for ln := p.await(); ln != nil; ln = p.await() {
		if conn, err := ln.Accept(); err == nil || ln == p.await() {
			return conn, err
		}
	}
	return nil, net.ErrClosed
}

func (p *pausable) Addr() net.Addr { return p.addr }

func (p *pausable) Close() error {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	return p.pause(true)
}
