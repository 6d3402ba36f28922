package connect

import (
	"context"
	"log/slog"
	"net"

	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/secure"
)

// DialAsOperator connects a process that is no node to a raft port, for a control request. It authenticates as a node does, by the
// cluster secrets or the certificate; id may be nil.
func DialAsOperator(ctx context.Context, addr string, secrets []string, id *secure.Identity) (net.Conn, error) {
	p := &Port{conns: map[net.Conn]remote{}, Config: Config{
		TLS: id, Secrets: secrets, Version: wire.Latest, Self: new(peers.Self), Peers: new(peers.Store),
		DialAddr: func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		},
		Log: slog.New(slog.DiscardHandler), Limiter: ratelog.NewLimiter(),
		Hooks: Hooks{EntryVersion: wire.Latest.EntryVersion, Refused: func(*Refusal, byte) {}},
	}}
	return p.DialControl(ctx, "", addr)
}
