package compare

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/redlockcompat/compare"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/replica"
)

// attachFaults gives a node the faults that arrive on standard input. No other command injects faults, so that neither a variable nor a file
// can make a node of redfence serve faulty.
func attachFaults(stdin io.Reader, c *node.Config) (wait func(), err error) {
	values, b := json.NewDecoder(stdin), &faultInjector{conns: map[net.Conn]bool{}}
	if err := b.next(values); err != nil {
		return nil, exit.Usagef("this command is internal to redfence compare: can't read faults from standard input: %w", err)
	}
	c.ConfigureReplica = b.inject
	return func() {
		for b.next(values) == nil {
		}
	}, nil
}

// faultInjector injects faults into a node's clock and its connections to other nodes.
type faultInjector struct {
	mu    sync.Mutex
	now   compare.Faults
	conns map[net.Conn]bool
}

// inject makes the replica use a clock and connections with the present faults.
func (b *faultInjector) inject(r *replica.Config) {
	r.Wall = func() int64 {
		b.mu.Lock()
		defer b.mu.Unlock()
		return time.Now().Add(b.now.WallOffset).UnixMicro()
	}
	r.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		return b.admit(conn)
	}
	r.Listen = func(addr string) (net.Listener, error) {
		ln, err := net.Listen("tcp", addr)
		return &faultyListener{ln, b}, err
	}
}

// next waits for the next faults and applies them. An isolated node loses its open connections.
func (b *faultInjector) next(values *json.Decoder) error {
	var f compare.Faults
	if err := values.Decode(&f); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.now = f
	if f.Isolated {
		for c := range b.conns {
			c.Close()
		}
		clear(b.conns)
	}
	return nil
}

func (b *faultInjector) admit(conn net.Conn) (net.Conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.now.Isolated {
		conn.Close()
		return nil, errors.New("cut off")
	}
	b.conns[conn] = true
	return &faultyConn{conn, b}, nil
}

type faultyConn struct {
	net.Conn
	of *faultInjector
}

func (c *faultyConn) Close() error {
	c.of.mu.Lock()
	delete(c.of.conns, c.Conn)
	c.of.mu.Unlock()
	return c.Conn.Close()
}

type faultyListener struct {
	net.Listener
	of *faultInjector
}

func (l *faultyListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if faulty, err := l.of.admit(conn); err == nil {
			return faulty, nil
		}
	}
}
