package node

import (
	"errors"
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
	open    net.Listener // nil while it is paused or its port is taken, and after Close
	paused  bool
	closed  bool
}

func newPausable(ln net.Listener) *pausable {
	p := &pausable{addr: ln.Addr(), open: ln}
	p.changed.L = &p.mu
	return p
}

// pause closes the socket, or opens it again.
func (p *pausable) pause(paused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.paused = paused
	_ = p.update() // Accept tries again, and reports the error
}

// update opens or closes the socket, as paused and closed require. The lock is held.
func (p *pausable) update() (err error) {
	defer p.changed.Broadcast()
	switch listens := !p.paused && !p.closed; {
	case !listens && p.open != nil:
		p.open, err = nil, p.open.Close()
	case listens && p.open == nil:
		p.open, err = server.Listen(p.addr.String())
	}
	return err
}

// await returns the socket once there is no pause.
func (p *pausable) await() (net.Listener, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.paused && !p.closed {
		p.changed.Wait()
	}
	if p.closed {
		return nil, net.ErrClosed
	}
	err := p.update()
	return p.open, err
}

// Accept waits for the next connection, also through a pause. It fails while another socket has the port; the server logs that and retries.
func (p *pausable) Accept() (net.Conn, error) {
	for {
		ln, err := p.await()
		if err != nil {
			return nil, err
		}
		if conn, err := ln.Accept(); !errors.Is(err, net.ErrClosed) {
			return conn, err
		}
	}
}

func (p *pausable) Addr() net.Addr { return p.addr }

func (p *pausable) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	return p.update()
}
