package process_test

import (
	"context"
	"log/slog"
	"net"
	"testing"

	"github.com/redfence/redfence/server/proxy"
	"github.com/redfence/redfence/tests/internal/process"
)

// BenchmarkIdleProxies reports by how much 1,000 proxies without clients raise the resident memory of a node.
func BenchmarkIdleProxies(b *testing.B) {
	const proxies = 1000
	n := process.Start(b, 1).Nodes[0]
	status := func() map[any]any {
		fields, _ := n.Redis().Do(b.Context(), "REDFENCE", "STATUS").Val().(map[any]any)
		return fields
	}
	before, index := n.Resident(), status()["last_index"]
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	for range proxies {
		p := proxy.New(proxy.Config{Nodes: []string{n.Client}, Dial: dial, Log: slog.New(slog.DiscardHandler), Host: "a-pod-with-a-long-name-7d4b9c8f6d-x2x9z"})
		defer p.Shutdown(b.Context())
	}
	process.Until(b, "the node lists all proxies", func() bool {
		list, _ := status()["proxies"].([]any)
		return len(list) == proxies
	})
	for b.Loop() {
		status()
	}
	b.ReportMetric(float64(n.Resident()-before)/(1<<20), "MiB")
	if now := status()["last_index"]; now != index {
		b.Errorf("the log has grown from %v to %v", index, now)
	}
}
