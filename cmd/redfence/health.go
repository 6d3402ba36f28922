package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/server/secure"
)

// healthTimeout bounds redfence health. The HEALTHCHECK of deploy/Dockerfile waits longer.
const healthTimeout = 5 * time.Second

func newHealth() *cobra.Command {
	listen := defaultConfig().HTTPListen
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check that the process of a node on this machine works",
		Long: `Ask a node on this machine for /healthz. It prints nothing, and the exit status is 0
if the process works: also while it loads, and without a leader or a majority, since
a restart would not help then. So it is safe for whatever restarts a node that fails
the check. The image has it as its HEALTHCHECK.

redfence cluster status --check tells whether the node can serve clients.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(listen) == 0 {
				return usagef("--http-listen is none, so the node has no /healthz: use redfence cluster status --check, or no health check")
			}
			return askHealth(cmd.Context(), listen[0])
		},
	}
	cmd.Flags().Var(&listen, "http-listen", "the node's own setting, of which the first address is asked (environment: "+variableOf("http-listen")+")")
	return cmd
}

// askHealth returns nil if the node that listens for HTTP at an address of this machine answers that it works.
func askHealth(ctx context.Context, listen string) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	addr, secured := secure.Address(listen)
	if isWildcard(addr) {
		_, port, _ := net.SplitHostPort(addr)
		addr = net.JoinHostPort("127.0.0.1", port)
	}
	scheme := "http"
	if secured {
		scheme = "https"
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+addr+"/healthz", nil)
	if err != nil {
		return usageError{err}
	}
	// The certificate names the host that browsers use, not the loopback address. Nothing secret is sent. There is no proxy
	// between a node and its own machine.
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	resp, err := client.Do(req)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("no node works here: connection refused by %s. Start it, or name its own address by --http-listen", addr)
	}
	if err != nil {
		return fmt.Errorf("no node works here: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 200))
		return fmt.Errorf("%s answers %s: %s", addr, resp.Status, shown(strings.TrimSpace(string(text))))
	}
	return nil
}
