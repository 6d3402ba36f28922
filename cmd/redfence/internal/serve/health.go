package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/node"
)

// healthTimeout bounds redfence health. The HEALTHCHECK of deploy/Dockerfile waits longer.
const healthTimeout = 5 * time.Second

// NewHealth returns `redfence health`.
func NewHealth() *cobra.Command {
	listen := settings.AddrList(node.DefaultConfig().HTTPListen)
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check that a local node is alive (liveness probe)",
		Long: `Request /healthz from a node on this machine. The command prints nothing and exits with 0 if the
process is alive. That includes a node that is loading, or has no leader or quorum, since a restart
would not help then. So it is safe as a liveness probe, and is the HEALTHCHECK of the image.
There it also finds a proxy, whatever its ports; elsewhere give it the proxy's --http-listen.

For a readiness probe, use redfence cluster status --check.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			socket := os.Getenv(settings.HealthSocketVariable)
			if _, err := os.Stat(socket); err == nil && (len(listen) == 0 || !cmd.Flags().Changed("http-listen")) {
				return checkHealth(cmd.Context(), "http://localhost/", "unix", socket)
			}
			if len(listen) == 0 {
				return exit.Usagef("--http-listen is none, so the node has no /healthz: use redfence cluster status --check, or no health check")
			}
			addr := listen[0]
			if address.IsWildcard(addr) {
				addr = address.With(addr, "127.0.0.1", address.Port(addr))
			}
			self := model.Member{HTTP: addr}
			return checkHealth(cmd.Context(), self.ConsoleURL(), "tcp", address.Plain(addr))
		},
	}
	cmd.Flags().Var(&listen, "http-listen", "the node's --http-listen; its first address is checked (environment: "+settings.VariableOf("http-listen")+")")
	settings.UseVariables(cmd)
	return cmd
}

// checkHealth returns nil if the process that serves the URL root at an address of this machine answers that it works.
func checkHealth(ctx context.Context, root, network, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, root+"healthz", nil)
	if err != nil {
		return exit.Usagef("--http-listen %q: expected a host name or an IP address before the port", addr)
	}
	// The certificate names the host that browsers use, not the loopback address. Nothing secret is sent. There is no proxy
	// between a node and its own machine.
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, addr)
		},
	}}
	resp, err := client.Do(req)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("health check failed: connection refused by %s. Start the node, or set --http-listen to its address", addr)
	}
	if err != nil {
		return fmt.Errorf("health check failed: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 200))
		return fmt.Errorf("health check failed: %s returned %s: %s", addr, resp.Status, terminal.Safe(strings.TrimSpace(string(text))))
	}
	return nil
}
