// Package serve has `redfence serve`, `redfence proxy` and `redfence health`. It adds to the packages node and proxy what belongs to a
// process: signals, the log and the audit log, the garbage collector's settings, the limit of the cgroup, GOMAXPROCS, and how a crash exits.
package serve

import (
	"context"
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/procs"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/server/node"
)

// New returns `redfence serve`.
func New(version string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Run a node until it receives SIGTERM or SIGINT. Without flags it is a single-node cluster, with its
data in ./redfence-data.

Every flag except --config and --print-config is also an environment variable (--node-id is
REDFENCE_NODE_ID) and a key of the YAML file of --config. Flags override variables, which override
the file. Packages and images set defaults, as in REDFENCE_DEFAULT_DATA_DIR, which the file
overrides. Sizes take a unit, as in 64mb, 512Mi or 1GiB.

SIGHUP reloads the certificates and reopens the audit log, or stops the node if its terminal was
closed. A second SIGTERM or SIGINT skips the graceful shutdown.

Exit status: 0 after one signal, 1 after a fatal error, 2 for invalid settings. A crash raises
SIGABRT.`,
		Example: `  # A single node for development, on 127.0.0.1:6379
  redfence serve

  # The first of three nodes, which then wait for redfence cluster init
  redfence serve --node-id n1 --data-dir /var/lib/redfence \
    --listen 10.0.0.1:6379 --seats none --raft-listen 10.0.0.1:7379 \
    --cluster n1=10.0.0.1:7379,n2=10.0.0.2:7379,n3=10.0.0.3:7379 \
    --password-file /etc/redfence/password \
    --cluster-secret-file /etc/redfence/cluster-secret

  # Write a configuration file, and start from it
  redfence serve --maxmemory 1GiB --print-config >redfence.yaml
  redfence serve --config redfence.yaml`,
		Args: settings.ServeArgs,
	}
	c := settings.NewServe(cmd.Flags())
	c.Version = version
	file := cmd.Flags().String(settings.ConfigFlag, "", "YAML file with settings")
	printOnly := cmd.Flags().Bool(settings.PrintConfigFlag, false, "print the effective settings as YAML, and exit")
	settings.UseVariables(cmd, settings.PasswordVariable, settings.ClusterSecretVariable)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		dirByFlag := cmd.Flags().Changed("data-dir") // Load marks the other sources as changed, too
		if err := settings.Load(cmd.Flags(), *file, os.LookupEnv); err != nil {
			return err
		}
		defer openLog(c, cmd.ErrOrStderr()).Close()
		logWarnings(c.Log, settings.Warnings(cmd)) // first, since they may be the cause of an error below
		settings.LogOverrides(c.Log, cmd.Flags(), *file)
		if err := c.Validate(); err != nil {
			return err
		}
		err := c.ReadSecrets(os.LookupEnv)
		logWarnings(c.Log, c.Warnings())
		if *printOnly { // unreadable secret files don't prevent it
			if err != nil {
				c.Log.Warn("failed to read a password or cluster secret", "error", err)
			}
			setMemoryDefaults(&c.Config, cgroupLimit(c.Log), cmd.Flags().Changed)
			return settings.Print(cmd.Flags(), cmd.OutOrStdout())
		}
		if err != nil {
			return err
		}
		if packaged := os.Getenv(settings.DefaultVariableOf("data-dir")); packaged != "" && !dirByFlag {
			if err := checkDataDir(c.DataDir, packaged); err != nil {
				return exit.Usagef("%w", err)
			}
		}
		return explainReadOnly(run(cmd.Context(), cmd, c))
	}
	return cmd
}

// NewChild returns a hidden command that runs a node for a parent process, with the flags of serve and without its variables. attach may
// read standard input and change the settings. It returns a function that blocks until the input ends. The node stops then, so it never
// outlives its parent.
func NewChild(name, short, version string, attach func(stdin io.Reader, c *node.Config) (wait func(), err error)) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short, Hidden: true, Args: cobra.NoArgs}
	c := settings.NewServe(cmd.Flags())
	c.Version = version
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		wait, err := attach(cmd.InOrStdin(), &c.Config)
		if err != nil {
			return err
		}
		defer openLog(c, cmd.ErrOrStderr()).Close()
		ctx, cancel := context.WithCancel(cmd.Context())
		defer cancel()
		go func() {
			wait()
			cancel()
		}()
		return run(ctx, cmd, c)
	}
	return cmd
}

// run runs a node until ctx ends, a signal arrives, or the node fails.
func run(ctx context.Context, cmd *cobra.Command, c *settings.Serve) error {
	audit := &auditLog{log: c.Log}
	if c.AuditLog != "" {
		c.Audit = audit
	}
	c.JoinSettings, c.RaftMetrics = c.ForJoin(), true
	limit := cgroupLimit(c.Log)
	started := setMemoryDefaults(&c.Config, limit, cmd.Flags().Changed) // after ForJoin: a new member has a limit of its own
	n, err := node.New(c.Config)
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if err := audit.open(c.AuditLog, cmd.OutOrStdout(), cmd.ErrOrStderr()); err != nil {
		return err
	}
	defer audit.close()
	abortOnCrash(c.Log)
	collectRarely(heapFloor)
	limitHeap(limit)
	signal.Ignore(syscall.SIGPIPE) // a reader of the log that has exited must not take the node with it
	ctx, stop := exit.OnSignal(ctx)
	defer stop()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	if err := n.Start(ctx); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	started()
	adaptProcs(ctx)
	waitForEnd(ctx, n.Done(), hangups, func() {
		n.ReloadCertificates()
		c.WarnOfChangedSecrets()
		if err := audit.reopen(); err != nil {
			audit.log.Error("failed to reopen the audit log, still writing to the old file", "error", err)
		}
	})
	stop() // from here on a second signal terminates the process
	return n.Stop()
}

// adaptProcs lets the load decide the number of CPUs until ctx ends, unless GOMAXPROCS is set.
func adaptProcs(ctx context.Context) {
	if fixed, err := strconv.ParseInt(os.Getenv("GOMAXPROCS"), 10, 32); err != nil || fixed < 1 { // the runtime ignores such values
		go procs.Adapt(ctx)
	}
}

// waitForEnd returns when ctx ends, failed is closed, or the terminal is closed. Any other SIGHUP calls reload.
func waitForEnd(ctx context.Context, failed <-chan struct{}, hangups <-chan os.Signal, reload func()) {
	for hadTerminal := hasTerminal(); ; reload() {
		select {
		case <-ctx.Done():
			return
		case <-failed:
			return
		case <-hangups:
		}
		if hadTerminal && !hasTerminal() {
			return
		}
	}
}

// hasTerminal reports whether the process has a controlling terminal.
func hasTerminal() bool {
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return false
	}
	tty.Close()
	return true
}
