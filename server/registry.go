package server

import (
	"cmp"
	"crypto/tls"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redfence/redfence/server/internal/closing"
)

// registry has the listeners and the connections of a Server. It is safe for concurrent use.
type registry struct {
	mu        sync.Mutex // guards the maps, and is held while closed is set
	byID      map[int64]*connection
	listeners map[net.Listener]endpoint

	closed  atomic.Bool    // Shutdown has begun
	running sync.WaitGroup // of the connections
	lastID  atomic.Int64
}

// endpoint has what the connections of a listener have in common.
type endpoint struct {
	space    uint8
	tls      *tls.Config // nil for none
	sentinel bool
}

// addListener returns false if the server shuts down.
func (r *registry) addListener(ln net.Listener, to endpoint) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.listeners[ln] = to
	return !r.closed.Load()
}

func (r *registry) removeListener(ln net.Listener) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.listeners, ln)
}

// insert adds a connection. It returns false if the server shuts down.
func (r *registry) insert(c *connection) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed.Load() {
		return false
	}
	r.byID[c.id] = c
	r.running.Add(1)
	return true
}

func (r *registry) remove(c *connection) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byID, c.id)
	r.running.Done()
}

// find returns the connection with an id, or nil.
func (r *registry) find(id int64) *connection {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byID[id]
}

func (r *registry) size() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.byID)
}

// matching returns the open connections that match, sorted by id.
func (r *registry) matching(match func(*connection) bool) []*connection {
	r.mu.Lock()
	conns := slices.Collect(maps.Values(r.byID))
	r.mu.Unlock()
	conns = slices.DeleteFunc(conns, func(c *connection) bool { return c.conn.Closed() || !match(c) })
	slices.SortFunc(conns, func(a, b *connection) int { return cmp.Compare(a.id, b.id) })
	return conns
}

func anyConnection(*connection) bool  { return true }
func isSubscriber(c *connection) bool { return c.subs.Active() }

// closeAll stops accepting connections and reading requests. It returns a channel that is closed when all connections are.
func (r *registry) closeAll() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed.Store(true)
	for ln := range r.listeners {
		ln.Close()
	}
	for _, c := range r.byID {
		c.Close(closing.Shutdown, closing.AfterPipeline)
	}
	ended := make(chan struct{})
	go func() {
		r.running.Wait()
		close(ended)
	}()
	return ended
}

// portText returns the port of the first listener for the lowest keyspace, for CONFIG GET port
// and tls-port.
func (r *registry) portText(secure bool) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	port, lowest := "0", 256
	for ln, to := range r.listeners {
		if p := portOf(ln.Addr().String()); p != "0" && !to.sentinel && int(to.space) < lowest && (to.tls != nil) == secure {
			port, lowest = p, int(to.space)
		}
	}
	return port
}

// portOf returns the port of an address, "0" if it has none.
func portOf(addr string) string {
	_, port, err := net.SplitHostPort(addr)
	if err != nil || strings.HasPrefix(addr, "/") {
		return "0"
	}
	return port
}
