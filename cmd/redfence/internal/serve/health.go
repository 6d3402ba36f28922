package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/model"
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

For a readiness probe, use redfence cluster status --check.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(listen) == 0 {
				return exit.Usagef("--http-listen is none, so the node has no /healthz: use redfence cluster status --check, or no health check")
			}
			return checkHealth(cmd.Context(), listen[0])
		},
	}
	cmd.Flags().Var(&listen, "http-listen", "the node's --http-listen; its first address is checked (environment: "+settings.VariableOf("http-listen")+")")
	settings.UseVariables(cmd)
	return cmd
}

// checkHealth returns nil if the node that listens for HTTP at an address of this machine answers that it works.
func checkHealth(ctx context.Context, listen string) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	if address.IsWildcard(listen) {
		listen = address.With(listen, "127.0.0.1", address.Port(listen))
	}
	self, addr := model.Member{HTTP: listen}, address.Plain(listen)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, self.ConsoleURL()+"healthz", nil)
	if err != nil {
		return exit.Usagef("--http-listen %q: expected a host name or an IP address before the port", listen)
	}
	// The certificate names the host that browsers use, not the loopback address. Nothing secret is sent. There is no proxy
	// between a node and its own machine.
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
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
