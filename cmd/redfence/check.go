package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/server/replica"
)

// A health check asks whether one node can serve its clients. It must not fail for a fault that a restart of that node can't
// repair: another node that is down, an election, or too many connections.

const (
	// checkPatience is how long a node may be without a leader: commands wait as long for one.
	checkPatience = replica.DefaultNoLeaderWait
	// checkTimeout bounds the whole check. Those that run it give up after 30 s, as Docker does by default.
	checkTimeout = 2 * checkPatience
)

func bindCheck(cmd *cobra.Command, check *bool) {
	cmd.Flags().BoolVar(check, "check", false, "print nothing; the exit status is 0 if the node that is asked can serve. For health checks of containers")
}

// check returns nil if the node can serve, or will in a moment.
func (o *operator) check(ctx context.Context, asJSON bool) error {
	if asJSON {
		return usagef("--check and --json exclude one another")
	}
	if strings.Contains(o.addr, ",") {
		return usagef("--check is about one node, and --addr names several: %s", o.addr)
	}
	o.member = true
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for began := time.Now(); ; {
		v, err := o.ask(ctx, "redfence", "status")
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("%s: no answer within %v", o.addr, checkTimeout)
		case err != nil && o.isFull(ctx):
			return nil
		case err != nil:
			return err
		}
		st := asMap(v)
		if st["ready"] == int64(1) {
			return nil
		}
		if time.Since(began) > checkPatience {
			return fmt.Errorf("%s: node %s can't serve: %s", o.addr, shown(st["node"]), shown(st["not_ready"]))
		}
		if err := rest(ctx); err != nil {
			return err
		}
	}
}

// isFull reports whether the node refuses connections because it has reached its limit. A restart would disconnect all its
// clients. The node answers and closes before it reads, so a client that writes first may miss the answer. A port with TLS
// closes without an answer.
func (o *operator) isFull(ctx context.Context) bool {
	network, addr := o.place()
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(nodeTimeout)); err != nil {
		return false
	}
	line, _ := bufio.NewReader(conn).ReadString('\n')
	return strings.HasPrefix(line, "-ERR max number of clients")
}
