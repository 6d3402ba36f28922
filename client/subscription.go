package client

import (
	"net"

	"github.com/redis/go-redis/v9"
)

// subscription is the one connection on which all listeners get a node's events. It ends with its last listener or its first failure.
// The node's mutex guards it.
type subscription struct {
	duplex
	// listeners holds the listeners by pattern.
	listeners map[string]map[*listener]bool
	// pending holds the listener of each command that has no reply yet, in order. The entry for a PUNSUBSCRIBE is nil.
	pending []*listener
}

// listener receives the events of one pattern.
type listener struct {
	pattern string
	told    func(lockEvent)
	// reply receives the result of the listener's PSUBSCRIBE.
	reply chan error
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
		s = &subscription{duplex: newDuplex(n), listeners: map[string]map[*listener]bool{}}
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
	delete(s.listeners[l.pattern], l)
	if len(s.listeners[l.pattern]) > 0 {
		return
	}
	delete(s.listeners, l.pattern)
	if len(s.listeners) > 0 {
		s.send("PUNSUBSCRIBE", l.pattern, nil)
	} else {
		s.end(nil)
	}
}

// send queues a command whose reply goes to l. The caller holds the node's mutex.
func (s *subscription) send(verb, pattern string, l *listener) {
	s.pending = append(s.pending, l)
	s.queue(verb, pattern)
}

// read connects, and delivers replies and events until the connection fails.
func (s *subscription) read() error {
	connected := false
	r := s.driver(func(net.Conn) error { connected = true; return nil })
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
