package client

import "sync"

// signals wakes one of the goroutines that listen to a topic. Its zero value is ready.
type signals struct {
	mu     sync.Mutex
	topics map[topic]*signal
}

// topic is the release of a name by this client or, with an owner, its grant to that owner.
type topic struct{ name, owner string }

type signal struct {
	due       chan struct{}
	first     chan struct{} // a semaphore for the one waiter of a name that may always block
	listeners int
}

func (s *signals) listen(t topic) (_ *signal, stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.topics) == 0 {
		s.topics = map[topic]*signal{}
	}
	if s.topics[t] == nil {
		s.topics[t] = &signal{due: make(chan struct{}, 1), first: make(chan struct{}, 1)}
	}
	s.topics[t].listeners++
	return s.topics[t], func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.topics[t].listeners--; s.topics[t].listeners == 0 {
			delete(s.topics, t)
		}
	}
}

// of returns the channel of a topic, or nil if it has no listener.
func (s *signals) of(t topic) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.topics[t] == nil {
		return nil
	}
	return s.topics[t].due
}
