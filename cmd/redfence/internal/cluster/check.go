package cluster

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/server/replica"
)

// A health check asks whether one node can serve its clients. It must not fail for a fault that a restart of that node can't
// repair: another node that is down, an election, or too many connections.

const (
	// checkLeaderWait is how long a node may be without a leader: commands wait as long for one.
	checkLeaderWait = replica.DefaultNoLeaderWait
	// checkTimeout bounds the whole check. Its callers give up after 30 s, as Docker does by default.
	checkTimeout = 2 * checkLeaderWait
)

func bindCheck(cmd *cobra.Command, check *bool) {
	cmd.Flags().BoolVar(check, "check", false, "print nothing, and exit with 0 if the node at --addr can serve; for readiness probes")
}

// checkNode returns nil if the node can serve, or will in a moment.
func checkNode(ctx context.Context, t operator.Target, asJSON bool) error {
	if asJSON {
		return exit.Usagef("--check and --json are mutually exclusive")
	}
	o := t.Member(t.Addr)
	if strings.Contains(o.Addr, ",") {
		return exit.Usagef("--check takes one node, but --addr lists several: %s", o.Addr)
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for began := time.Now(); ; {
		v, err := o.Do(ctx, "redfence", "status")
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("%s: timeout after %v", o.Addr, checkTimeout)
		case err != nil && (strings.Contains(err.Error(), errtext.MaxClients) || isFull(ctx, o)):
			return nil
		case err != nil:
			return err
		}
		st := ParseStatus(v)
		if st.Ready {
			return nil
		}
		if time.Since(began) > checkLeaderWait {
			return fmt.Errorf("%s: node %s can't serve: %s", o.Addr, terminal.Safe(st.Node), terminal.Safe(st.NotReady))
		}
		if err := operator.Pause(ctx); err != nil {
			return err
		}
	}
}

// isFull reports whether the node refuses connections because it has reached its limit. A restart would disconnect all its
// clients. A proxy answers and closes before it reads, so a client that writes first may miss the answer. A port with TLS
// closes without an answer.
func isFull(ctx context.Context, o *operator.Target) bool {
	network, addr := o.Endpoint()
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(operator.NodeTimeout)); err != nil {
		return false
	}
	line, _ := bufio.NewReader(conn).ReadString('\n')
	return strings.HasPrefix(line, "-"+errtext.MaxClients)
}
