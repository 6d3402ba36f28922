package model

import (
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/origin"
)

// Proxy is a proxy that probes a node.
type Proxy struct {
	origin.Proxy
	Addr string // from which it probes; the node has only its word for the rest
}

// ProxyList encodes proxies as REDFENCE STATUS returns them.
func ProxyList(proxies []Proxy) reply.Value {
	return listOf(proxies, func(p *Proxy) reply.Value {
		moved := reply.Null
		if p.Cause != "" {
			moved = reply.Integer(p.Moved.Milliseconds())
		}
		return reply.Pairs(
			reply.String("host"), reply.String(p.Host), reply.String("addr"), reply.String(p.Addr),
			reply.String("version"), reply.String(p.Version), reply.String("node"), reply.String(p.Node),
			reply.String("clients"), reply.Integer(p.Clients),
			reply.String("last_move_ms"), moved, reply.String("last_move_cause"), reply.String(p.Cause),
		)
	})
}

// ParseProxies decodes the result of ProxyList.
func ParseProxies(list reply.Value) []Proxy {
	return parseList(list, func(v reply.Value) Proxy {
		return Proxy{Addr: field(v, "addr").Str, Proxy: origin.Proxy{
			Host: field(v, "host").Str, Version: field(v, "version").Str, Node: field(v, "node").Str, Clients: field(v, "clients").Int,
			Moved: millis(field(v, "last_move_ms")), Cause: field(v, "last_move_cause").Str,
		}}
	})
}
