package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/procs"
	"github.com/redfence/redfence/server/secure"
)

// shutdownMax bounds the end of a node after a signal. handoverMax and answerMax are the parts of it for the
// handover of leadership and for the commands in flight. failedMax bounds the end of a node that has failed.
const (
	shutdownMax = 4500 * time.Millisecond
	failedMax   = 300 * time.Millisecond
	handoverMax = 2 * time.Second
	answerMax   = 1500 * time.Millisecond
)

func newServe() *cobra.Command {
	c := defaultConfig()
	var file string
	var printOnly bool
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run one node",
		Long: `Run one node until it is told to end (SIGTERM, SIGINT).

Without any flag it is a cluster of one node, with its data in ./redfence-data.
Each flag but --config and --print-config can also be given as an environment
variable (--node-id is REDFENCE_NODE_ID) or as a key of the file that --config names.

Exit status: 0 after a signal, 1 when the node can't go on, 2 for settings that
make no sense. A crash ends it by SIGABRT. A second signal ends the process at once.
SIGHUP has it read its certificates and open its audit log anew, and ends it when its
terminal was closed.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := settle(cmd.Flags(), file, os.LookupEnv); err != nil {
				return err
			}
			log, endLog := newLogger(&c, cmd.ErrOrStderr())
			defer endLog()
			// They come first, since they may be the cause of an error below.
			logWarnings(log, variableWarnings(cmd, os.Environ()), valueWarnings(cmd.Flags()))
			c.nodeIDGiven = cmd.Flags().Changed("node-id")
			if err := c.validate(); err != nil {
				return err
			}
			logWarnings(log, c.advertiseWarnings())
			err := c.readSecrets(log)
			if printOnly { // unreadable secret files don't prevent it
				if err != nil {
					log.Warn(err.Error())
				}
				return printSettings(cmd.Flags(), cmd.OutOrStdout())
			}
			if err != nil {
				return err
			}
			if err := c.identify(log); err != nil {
				return err
			}
			if c.ACLFile != "" {
				if c.aclLines, err = server.ReadACLFile(c.ACLFile); err != nil {
					return usageError{fmt.Errorf("--acl-file: %w", err)}
				}
			}
			if err := c.guard(log); err != nil {
				return err
			}
			if c.audit, err = openAuditLog(c.AuditLog, cmd.OutOrStdout(), cmd.ErrOrStderr(), log); err != nil {
				return err
			}
			defer c.audit.close()
			return serve(cmd.Context(), &c, nil, log)
		},
	}
	c.bind(cmd.Flags())
	cmd.Flags().StringVar(&file, configFlag, "", "YAML file with settings")
	cmd.Flags().BoolVar(&printOnly, printConfigFlag, false, "print the settings in force as such a file, and end")
	return cmd
}

// serve runs a node until ctx ends, a signal comes, or the node can't go on.
func serve(ctx context.Context, c *config, faults *faultInjector, log *slog.Logger) error {
	abortOnCrash(log)
	collectRarely()
	// A reader of the log that has gone away must not take the node with it.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	ports, err := openPorts(c)
	if err != nil {
		return err
	}
	warnIfHidden(c, log)
	n, err := startNode(ctx, c, ports, faults, log)
	if err != nil {
		ports.close()
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	n.serve(ports)
	if fixed, err := strconv.ParseInt(os.Getenv("GOMAXPROCS"), 10, 32); err != nil || fixed < 1 { // the runtime ignores such values
		go procs.Adapt(ctx)
	}
	go func() {
		if err := n.server.SeedUsers(ctx); err != nil {
			n.fail(fmt.Errorf("--acl-file: %w", err))
		}
	}()
	go c.identities.watch(ctx)
	go n.announce(ctx, ports)
	err = n.untilToldToEnd(ctx, hangups, c.reload)
	// From here on a second signal has its usual effect: it ends the process.
	stop()
	n.end(err != nil)
	return err
}

// untilToldToEnd returns nil when the node is told to end, or the error that ends it.
func (n *node) untilToldToEnd(ctx context.Context, hangups <-chan os.Signal, reload func()) error {
	for hadTerminal := hasTerminal(); ; {
		select {
		case err := <-n.failed: // run says it on standard error
			return err
		case <-hangups:
			if !hadTerminal || hasTerminal() {
				reload()
				continue
			}
		case <-ctx.Done():
		}
		n.log.Info("told to end: " + n.farewell())
		return nil
	}
}

// reload reads the certificates anew, and opens the audit log anew, after a SIGHUP.
func (c *config) reload() {
	c.identities.reload()
	if err := c.audit.reopen(); err != nil {
		c.audit.log.Error("the audit log goes on in the old file: the new one can't be opened", "error", err)
	}
}

// warnIfHidden logs a warning if the other nodes of a cluster can't reach this one.
func warnIfHidden(c *config, log *slog.Logger) {
	if c.RaftAdvertise == "" && !isOpen(c.RaftListen) && (isOpen(c.raftAddress()) || isOpen(c.Join)) {
		log.Warn("nodes on other machines can't reach this one: give --raft-listen", "address", c.RaftListen)
	}
}

// port is an open listener and the keyspace that it serves.
type port struct {
	net.Listener
	space uint8 // of clients
	tls   bool
}

// String returns the address as in the settings.
func (p port) String() string {
	if p.tls {
		return secure.Scheme + p.Addr().String()
	}
	return p.Addr().String()
}

// ports are the listeners of a node. They are opened before its data, so that an address in use is reported
// at once.
type ports struct {
	clients  []port
	sentinel []port
	http     []port
	shown    *secure.Identity // certificate of the ports with TLS
}

func openPorts(c *config) (*ports, error) {
	p := &ports{shown: c.identities.clients}
	open := func(flag, addr string, space uint8) (port, error) {
		addr, secured := secure.Address(addr)
		ln, err := server.Listen(addr)
		if err != nil {
			p.close()
			if errors.Is(err, syscall.EADDRINUSE) {
				err = fmt.Errorf("%w: stop the process that listens there, or give another address", err)
			}
			return port{}, fmt.Errorf("--%s: %w", flag, err)
		}
		return port{ln, space, secured}, nil
	}
	for _, addr := range c.Listen {
		ln, err := open("listen", addr, fsm.SharedSpace)
		if err != nil {
			return nil, err
		}
		p.clients = append(p.clients, ln)
	}
	if c.UnixSocket != "" {
		ln, err := open("unix-socket", "unix:"+c.UnixSocket, fsm.SharedSpace)
		if err != nil {
			return nil, err
		}
		p.clients = append(p.clients, ln)
	}
	for i, addr := range c.Seats {
		ln, err := open("seats", addr, uint8(i+1))
		if err != nil {
			return nil, err
		}
		p.clients = append(p.clients, ln)
	}
	for _, addr := range c.Sentinel {
		ln, err := open("sentinel-listen", addr, 0)
		if err != nil {
			return nil, err
		}
		p.sentinel = append(p.sentinel, ln)
	}
	for _, addr := range c.HTTPListen {
		ln, err := open("http-listen", addr, 0)
		if err != nil {
			return nil, err
		}
		p.http = append(p.http, ln)
	}
	return p, nil
}

func (p *ports) close() {
	for _, ln := range slices.Concat(p.clients, p.sentinel, p.http) {
		ln.Close()
	}
}

// of returns the addresses that serve a keyspace.
func (p *ports) of(space uint8) []string {
	var addrs []string
	for _, ln := range p.clients {
		if ln.space == space {
			addrs = append(addrs, ln.String())
		}
	}
	return addrs
}

// seats returns the addresses of the seat ports, seat 1 first.
func (p *ports) seats() []string {
	var addrs []string
	for _, ln := range p.clients {
		if ln.space != fsm.SharedSpace {
			addrs = append(addrs, ln.String())
		}
	}
	return addrs
}

func addrsOf(lns []port) []string {
	var addrs []string
	for _, ln := range lns {
		addrs = append(addrs, ln.String())
	}
	return addrs
}

// orNone returns a list of addresses as text for the log, "none" if it is empty.
func orNone(addrs []string) string {
	if len(addrs) == 0 {
		return "none"
	}
	return strings.Join(addrs, ",")
}
