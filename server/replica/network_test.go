package replica

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
)

// faultyNetwork is a network from which nodes can be cut off.
type faultyNetwork struct {
	mu           sync.Mutex
	isCut        map[string]bool // by raft address
	losesReplies map[string]bool
	conns        map[net.Conn][2]string
}

// wrap returns a dialer that dials with another one.
func (s *faultyNetwork) wrap(from string, dial func(context.Context, string) (net.Conn, error)) func(context.Context, string) (net.Conn, error) {
	noRoute := errors.New("no route")
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if s.hasCut(from, addr) {
			return nil, noRoute
		}
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.isCut[from] || s.isCut[addr] { // cut off during the dial
			conn.Close()
			return nil, noRoute
		}
		s.conns[conn] = [2]string{from, addr}
		return &lossyConn{Conn: conn, isLosing: func() bool { return s.isLosing(from) }}, nil
	}
}

func (s *faultyNetwork) isLosing(addr string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.losesReplies[addr]
}

// loseReplies makes a node receive no answers, while what it sends arrives. To undo it, cut the node off and heal it: its
// connections have lost bytes.
func (s *faultyNetwork) loseReplies(addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.losesReplies[addr] = true
}

func (s *faultyNetwork) hasCut(ends ...string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(ends, func(addr string) bool { return s.isCut[addr] })
}

func (s *faultyNetwork) cut(addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isCut[addr] = true
	for conn, ends := range s.conns {
		if ends[0] == addr || ends[1] == addr {
			conn.Close()
			delete(s.conns, conn)
		}
	}
}

func (s *faultyNetwork) heal(addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.isCut, addr)
	delete(s.losesReplies, addr)
}

func newFaultyNetwork() *faultyNetwork {
	return &faultyNetwork{isCut: map[string]bool{}, losesReplies: map[string]bool{}, conns: map[net.Conn][2]string{}}
}

// lossyConn is a connection that can lose all bytes that it receives.
type lossyConn struct {
	net.Conn
	isLosing func() bool
}

func (w *lossyConn) Read(p []byte) (int, error) {
	for {
		n, err := w.Conn.Read(p)
		if err != nil || !w.isLosing() {
			return n, err
		}
	}
}

// pausableNetwork is a network whose dialed connections can be paused in each direction.
type pausableNetwork struct {
	mu      sync.Mutex
	cond    *sync.Cond
	reading bool // connections receive
	writing bool // connections send
}

func (v *pausableNetwork) set(reading, writing bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.reading, v.writing = reading, writing
	v.cond.Broadcast()
}

func (v *pausableNetwork) waitFor(open *bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for !*open {
		v.cond.Wait()
	}
}

func (v *pausableNetwork) inject(cfg *Config) {
	dial := cfg.Dial
	cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return &pausableConn{conn, v}, nil
	}
}

func newPausableNetwork() *pausableNetwork {
	v := &pausableNetwork{reading: true, writing: true}
	v.cond = sync.NewCond(&v.mu)
	return v
}

type pausableConn struct {
	net.Conn
	network *pausableNetwork
}

func (c *pausableConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.network.waitFor(&c.network.reading)
	return n, err
}

func (c *pausableConn) Write(p []byte) (int, error) {
	c.network.waitFor(&c.network.writing)
	return c.Conn.Write(p)
}
