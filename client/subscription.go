package client

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
)

// subscription is the one connection on which all listeners get a node's events. It ends with its last listener or its first failure.
// The node's mutex guards it.
type subscription struct {
	n    *node
	life context.Context
	end  context.CancelCauseFunc

	listeners map[string]map[*listener]bool // by pattern
	unsent    []byte
	due       chan struct{} // unsent has commands
	pending   []*listener   // for each command without a reply, in order; nil for PUNSUBSCRIBE
}

// listener receives the events of one pattern.
type listener struct {
	pattern string
	told    func(lockEvent)
	reply   chan error // to its PSUBSCRIBE
}

// subscribe adds a listener to the node's subscription, which it opens if necessary.
func (n *node) subscribe(l *listener) (*subscription, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.events
	if s == nil || s.life.Err() != nil {
		if n.c.now() < n.fullUntil {
			return nil, errFull
		}
		s = &subscription{n: n, listeners: map[string]map[*listener]bool{}, due: make(chan struct{}, 1)}
		s.life, s.end = context.WithCancelCause(n.c.life)
		n.events = s
		go func() { s.end(s.read()) }()
	}
	if s.listeners[l.pattern] == nil {
		s.listeners[l.pattern] = map[*listener]bool{}
	}
	s.listeners[l.pattern][l] = true
	s.send("PSUBSCRIBE", l.pattern, l)
	return s, nil
}

// remove ends the events of a listener.
func (s *subscription) remove(l *listener) {
	s.n.mu.Lock()
	defer s.n.mu.Unlock()
	if delete(s.listeners[l.pattern], l); len(s.listeners[l.pattern]) > 0 {
		return
	}
	if delete(s.listeners, l.pattern); len(s.listeners) > 0 {
		s.send("PUNSUBSCRIBE", l.pattern, nil)
	} else {
		s.end(nil)
	}
}

// send queues a command whose reply goes to l. The caller holds the node's mutex.
func (s *subscription) send(verb, pattern string, l *listener) {
	s.unsent = fmt.Appendf(s.unsent, "*2\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(verb), verb, len(pattern), pattern)
	s.pending = append(s.pending, l)
	notify(s.due)
}

// write sends the queued commands. It bypasses the driver, which stops reading while a write blocks.
func (s *subscription) write(conn net.Conn) error {
	err := conn.SetWriteDeadline(time.Time{})
	for err == nil {
		select {
		case <-s.due:
		case <-s.life.Done():
			return nil
		}
		s.n.mu.Lock()
		commands := s.unsent
		s.unsent = nil
		s.n.mu.Unlock()
		_, err = conn.Write(commands)
	}
	return err
}

// read connects, and delivers replies and events until the connection fails.
func (s *subscription) read() error {
	var conn net.Conn
	connected := false
	o := s.n.options(1)
	o.Dialer = func(_ context.Context, network, addr string) (_ net.Conn, err error) {
		if conn != nil { // the driver dials again after each error
			return nil, net.ErrClosed
		}
		bound, cancel := context.WithTimeout(s.life, tryMax)
		defer cancel()
		if conn, err = s.n.dial(bound, network, addr); err == nil {
			context.AfterFunc(s.life, func() { conn.Close() }) // the driver can't close it during a handshake
		}
		return conn, err
	}
	o.OnConnect = func(ctx context.Context, opened *redis.Conn) error {
		if err := s.n.c.setName(ctx, opened); err != nil {
			return err
		}
		connected = true
		go func() { s.end(s.write(conn)) }()
		return nil
	}
	r := redis.NewClient(o)
	defer r.Close()
	sub := r.Subscribe(s.life)
	defer sub.Close()
	for {
		got, err := sub.Receive(s.life)
		if !connected || fateOf(err) != answered {
			return err
		}
		s.deliver(got, err)
	}
}

// deliver passes on an event, or the reply to the oldest command. A refusal, as by the user's rules, concerns only that command.
func (s *subscription) deliver(got any, refusal error) {
	s.n.mu.Lock()
	defer s.n.mu.Unlock()
	if m, ok := got.(*redis.Message); ok {
		e := eventOf(m)
		for l := range s.listeners[m.Pattern] {
			l.told(e)
		}
	} else if len(s.pending) > 0 {
		if l := s.pending[0]; l != nil {
			l.reply <- refusal
		}
		s.pending = s.pending[1:]
	}
}
