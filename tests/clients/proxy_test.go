package clients_test

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/relay"
)

// A proxy forwards the connections of one worker to a node, and drops traffic on request.
type proxy struct {
	*relay.Machine
	silent        atomic.Bool  // nothing passes, and the connections stay open
	latency       atomic.Int64 // of replies, as a time.Duration
	freezes       atomic.Int64
	frozenAcquire atomic.Pointer[[]byte] // the last one that a frozen connection has dropped

	mu     sync.Mutex
	doomed []string // the reply to the next request with each of these words is lost
}

func startProxy(t *testing.T, target string) *proxy {
	t.Helper()
	p := &proxy{}
	p.Machine = relay.Start(t, target, p.hooks)
	return p
}

// freeze drops the requests of the open connections, as a NAT does that has forgotten them. New connections work.
func (p *proxy) freeze() { p.freezes.Add(1) }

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

func (p *proxy) hooks() (request, reply relay.Hook) {
	var doomed atomic.Bool
	freezes := p.freezes.Load()
	request = func(data []byte) relay.Action {
		if p.freezes.Load() > freezes {
			if bytes.Contains(data, []byte("LOCK.ACQUIRE")) {
				p.frozenAcquire.Store(new(bytes.Clone(data)))
			}
			return relay.Discard
		}
		if p.dooms(data) {
			doomed.Store(true)
		}
		return p.forwardUnlessSilent()
	}
	reply = func([]byte) relay.Action {
		<-time.After(time.Duration(p.latency.Load()))
		if doomed.Load() {
			return relay.Disconnect
		}
		return p.forwardUnlessSilent()
	}
	return request, reply
}

func (p *proxy) forwardUnlessSilent() relay.Action {
	if p.silent.Load() {
		return relay.Discard
	}
	return relay.Forward
}
