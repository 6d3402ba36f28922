package client

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// nodeList has a node for each IP address of each entry of Options.Addresses, and knows which one gets the next attempt.
//
// Host names are resolved in the background, not in a dial. A failed node is then left for the next address of its name, however it has
// failed, and a slow or failing resolver costs no lease: the last addresses stay in use.
type nodeList struct {
	c *Client

	mu      sync.Mutex
	entries []*entry
	// all lists the nodes of all entries, in the order of the entries.
	all []*node
	// current is the node for the next attempt; nil stands for the first node of all.
	current *node
	// used is true once lookups have been started.
	used bool
	// looked is when lookups were last started.
	looked time.Duration
	// changed is closed and replaced when a lookup ends.
	changed chan struct{}
}

// entry is one of Options.Addresses.
type entry struct {
	// host is the name to resolve; it is "" if the address needs no lookup.
	host string
	// port is the port of the entry's nodes; it is "" if the address needs no lookup.
	port    string
	nodes   []*node
	looking bool
	// err is the error of the last lookup.
	err error
}

func newNodeList(c *Client) *nodeList {
	l := &nodeList{c: c, changed: make(chan struct{})}
	for _, addr := range c.opt.Addresses {
		host, port, _ := net.SplitHostPort(addr)
		e := &entry{host: host, port: port}
		if _, err := netip.ParseAddr(host); err == nil || host == "" || strings.HasPrefix(addr, "unix:") || c.opt.Dial != nil {
			e = &entry{nodes: []*node{c.newNode(addr, host)}}
		}
		l.entries, l.all = append(l.entries, e), append(l.all, e.nodes...)
	}
	return l
}

// pick returns the node for the next attempt. While no address is known it waits for the lookups, and returns an error if all fail or
// ctx is done. The first call, and the first after an idle time, waits for them for up to lookupWait in any case: an old address may
// belong to another service by now.
func (l *nodeList) pick(ctx context.Context) (*node, error) {
	stale := l.refresh(lookupEvery)
	var bound <-chan time.Time
	for {
		n, changed, err := l.known()
		if changed == nil || n != nil && !stale {
			return n, err
		}
		if stale && bound == nil {
			bound = time.After(min(lookupWait, step(ctx, waitMax)))
		}
		select {
		case <-changed:
		case <-bound:
			stale = false
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errNoLookup}
		}
	}
}

var errNoLookup = errors.New("the lookup of the host name has not ended")

// known returns the current node, or the errors of the lookups if there is none. changed is nil unless a lookup is in progress.
func (l *nodeList) known() (n *node, changed <-chan struct{}, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if e.looking {
			changed = l.changed
		}
		if e.err != nil {
			err = e.err
		}
	}
	if len(l.all) == 0 {
		return nil, changed, &net.OpError{Op: "dial", Net: "tcp", Err: cmp.Or(err, errNoLookup)}
	}
	return l.first(), changed, nil
}

// first returns the current node. It requires that there is a node. The caller holds mu.
func (l *nodeList) first() *node {
	if l.current != nil {
		return l.current
	}
	return l.all[0]
}

// count returns the number of attempts in a round, at least 1.
func (l *nodeList) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(1, len(l.all))
}

// after returns the other nodes, beginning with the one behind n.
func (l *nodeList) after(n *node) []*node {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.all, n)
	return slices.Concat(l.all[i+1:], l.all[:max(i, 0)])
}

// leave switches to the next node after n has failed, unless another call already has. n is nil if no node was known.
func (l *nodeList) leave(n *node) {
	l.refresh(lookupGap)
	if others := l.after(n); len(others) > 0 {
		l.move(n, others[0])
	}
}

// move makes to the current node if that is still from.
func (l *nodeList) move(from, to *node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.first() == from && slices.Contains(l.all, to) {
		l.current = to
	}
}

// refresh starts a lookup of each host name that has none in progress, unless it has done so within gap. It reports whether the
// addresses are older than idleMax.
func (l *nodeList) refresh(gap time.Duration) (stale bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.c.now()
	age := now - l.looked
	if l.used && age < gap {
		return false
	}
	stale = !l.used || age > idleMax
	l.looked, l.used = now, true
	for _, e := range l.entries {
		if e.port != "" && !e.looking {
			e.looking = true
			go l.lookUp(e)
		}
	}
	return stale
}

// lookUp resolves the name of e. The resolver's own timeouts apply.
func (l *nodeList) lookUp(e *entry) {
	ips, err := l.c.lookup(l.c.life, e.host)
	l.mu.Lock()
	defer l.mu.Unlock()
	e.looking, e.err = false, err
	if err == nil && len(ips) > 0 && l.c.life.Err() == nil {
		l.update(e, ips)
	}
	close(l.changed)
	l.changed = make(chan struct{})
}

// update gives e a node for each of ips. Known nodes keep their order, which a name server may change in each reply. The caller holds mu.
func (l *nodeList) update(e *entry, ips []string) {
	var addrs []string
	for _, ip := range ips {
		addrs = append(addrs, net.JoinHostPort(ip, e.port))
	}
	e.nodes = slices.DeleteFunc(e.nodes, func(n *node) bool {
		if slices.Contains(addrs, n.addr) {
			return false
		}
		n.retire()
		if l.current == n {
			l.current = nil
		}
		return true
	})
	for _, addr := range addrs {
		if !slices.ContainsFunc(e.nodes, func(n *node) bool { return n.addr == addr }) {
			e.nodes = append(e.nodes, l.c.newNode(addr, e.host))
		}
	}
	l.all = nil
	for _, e := range l.entries {
		l.all = append(l.all, e.nodes...)
	}
}

// close closes the connections to all nodes. It requires that the client is closed.
func (l *nodeList) close() error {
	var errs []error
	for _, n := range l.after(nil) {
		errs = append(errs, n.close())
	}
	return errors.Join(errs...)
}
