package client

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/respio"
)

// duplex is a connection that sends commands while it waits for replies. The driver can't do that, so it only logs in. A duplex never
// reconnects. The node's mutex guards unsent.
type duplex struct {
	n    *node
	life context.Context
	end  context.CancelCauseFunc

	unsent []byte
	// due signals that there may be commands to write.
	due chan struct{}
	// beforeWrite is called before each write, with the node's mutex held.
	beforeWrite func()
}

func newDuplex(n *node) duplex {
	life, end := context.WithCancelCause(n.c.life)
	return duplex{n: n, life: life, end: end, due: make(chan struct{}, 1), beforeWrite: func() {}}
}

// queue adds a command of strings and integers to the next write. The caller holds the node's mutex.
func (d *duplex) queue(args ...any) {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = fmt.Sprint(arg)
	}
	d.unsent = respio.AppendCommand(d.unsent, words...)
	notify(d.due)
}

// write sends the queued commands until the connection ends.
func (d *duplex) write(conn net.Conn) (err error) {
	for err == nil {
		select {
		case <-d.due:
		case <-d.life.Done():
			return nil
		}
		d.n.mu.Lock()
		d.beforeWrite()
		commands := d.unsent
		d.unsent = nil
		d.n.mu.Unlock()
		if len(commands) > 0 {
			_, err = conn.Write(commands)
		}
	}
	return err
}

// driver returns a driver that opens the connection at its first use, starts the writes, and calls connected.
func (d *duplex) driver(connected func(net.Conn) error) *redis.Client {
	var conn net.Conn
	o := d.n.options(1)
	o.Dialer = func(_ context.Context, network, addr string) (_ net.Conn, err error) {
		if conn != nil { // the driver dials again after each error
			return nil, net.ErrClosed
		}
		bound, cancel := context.WithTimeout(d.life, tryMax)
		defer cancel()
		conn, err = d.n.dial(bound, network, addr)
		if err == nil {
			context.AfterFunc(d.life, func() { conn.Close() }) // the driver can't close it during a handshake
		}
		return conn, err
	}
	o.OnConnect = func(ctx context.Context, opened *redis.Conn) error {
		if err := d.n.handshake(ctx, opened); err != nil {
			return err
		}
		if err := conn.SetDeadline(time.Time{}); err != nil {
			return err
		}
		go func() { d.end(d.write(conn)) }()
		return connected(conn)
	}
	return redis.NewClient(o)
}
