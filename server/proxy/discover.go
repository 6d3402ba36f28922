package proxy

import (
	"context"
	"slices"
	"time"

	"github.com/redfence/redfence/internal/onecluster"
)

// discovery is the router's state of finding nodes: by the names of Config.Nodes, and by the members that a node reports.
type discovery struct {
	resolving  int // names whose lookup runs
	resolvedAt time.Time
	unresolved []string // for each name, why its last lookup has failed, or ""
	membersAt  time.Time
}

// resolveIfDue looks up the given names again, more often while no node is ready. The lock is held.
func (r *router) resolveIfDue(now time.Time) {
	interval := discoverInterval
	if r.route == nil || r.route.node.state == failing {
		interval = refreshInterval
	}
	if r.resolving > 0 || now.Sub(r.resolvedAt) < interval {
		return
	}
	r.resolvedAt = now
	for rank, name := range r.cfg.Nodes {
		if r.cfg.Resolve == nil {
			r.setNodes(rank, name, []string{name})
			continue
		}
		r.resolving++
		go r.resolve(rank, name)
	}
}

// resolve looks up one name. After an error its addresses stay.
func (r *router) resolve(rank int, name string) {
	ctx, cancel := context.WithTimeout(r.ctx, giveUpAfter)
	defer cancel()
	addrs, err := r.cfg.Resolve(ctx, name)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.resolving, r.unresolved[rank] = r.resolving-1, ""
	if err != nil {
		r.unresolved[rank] = err.Error()
	} else {
		r.setNodes(rank, name, addrs)
	}
	r.notify()
}

// wantsMembers reports whether a node should report the members. Only a connection that has logged in gets them. The lock is held.
func (r *router) wantsMembers(now time.Time) bool { return now.Sub(r.membersAt) >= discoverInterval }

// discovered takes the addresses of the members of a cluster.
func (r *router) discovered(cluster string, addrs []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.setMembers(cluster, addrs, time.Now())
}

func (r *router) setMembers(cluster string, addrs []string, now time.Time) {
	if cluster != r.cluster {
		return
	}
	r.membersAt = now
	r.setNodes(len(r.cfg.Nodes), "", slices.DeleteFunc(addrs, func(addr string) bool {
		return slices.ContainsFunc(r.nodes, func(n *node) bool { return n.rank < len(r.cfg.Nodes) && (n.addr == addr || n.name == addr) })
	}))
}

// setNodes replaces the nodes of a rank. One that is in use gets the last rank of all, so that the proxy leaves it for any other, and a
// later call drops it. name is "" if each address is its own. The lock is held.
func (r *router) setNodes(rank int, name string, addrs []string) {
	addrs = addrs[:min(len(addrs), nodesMax)]
	unlisted := len(r.cfg.Nodes) + 1
	r.nodes = slices.DeleteFunc(r.nodes, func(n *node) bool {
		if n.rank == rank && !slices.Contains(addrs, n.addr) {
			n.rank = unlisted
		}
		if n.rank != unlisted || n.pins > 0 || n.asking || r.route != nil && n == r.route.node {
			return false
		}
		n.probe.close()
		n.endLife()
		return true
	})
	for _, addr := range addrs {
		if slices.ContainsFunc(r.nodes, func(n *node) bool { return n.rank == rank && n.addr == addr }) {
			continue
		}
		n := &node{name: name, addr: addr, health: health{rank: rank, returnAfter: returnAfter}}
		n.claim = onecluster.Answer{Addr: addr}
		if name == "" {
			n.name = addr
		}
		n.life, n.endLife = context.WithCancel(r.ctx)
		r.nodes = append(r.nodes, n)
	}
}
