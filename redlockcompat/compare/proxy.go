package compare

import (
	"context"
	"strings"
)

// proxySystem starts `redfence proxy`, which its clients take for one master. Faults hit the nodes, never the proxy.
func proxySystem(ctx context.Context, name string, c *children, path string, nodes []*master) (*system, error) {
	addr, err := c.freeAddr()
	if err != nil {
		return nil, err
	}
	p := &master{process: c.process("redfence proxy", path, nil, nil), addrs: []string{addr}, ready: func() bool { return answers(addr) }}
	s := &system{name: name, masters: nodes, lists: [][]route{{{p, addr}}}, redfence: true, proxy: p}
	return s, s.restartProxy(ctx)
}

// restartProxy starts the system's proxy, if it has one, with the leader as its first address. Faults hit the leader, and would otherwise
// often miss the proxy's node.
func (s *system) restartProxy(ctx context.Context) error {
	if s.proxy == nil {
		return nil
	}
	var nodes []string
	for _, n := range s.struck(ctx, len(s.masters)) {
		nodes = append(nodes, n.addrs[0])
	}
	s.proxy.kill()
	s.proxy.args = []string{"proxy", "--addr", strings.Join(nodes, ","), "--listen", s.proxy.addrs[0]}
	if err := s.proxy.start(); err != nil {
		return err
	}
	return s.proxy.waitReady(ctx)
}
