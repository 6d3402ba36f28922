package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/secure"
)

const (
	initWaitDefault = 10 * time.Second
	// reasonsMax limits the reasons for a retry that are printed. Each may be new, as if it names a source port.
	reasonsMax = 20
)

// initializer has the flags of cluster init.
type initializer struct {
	operator.Target
	raftAddr string
	secret   settings.ClusterSecret
	raftTLS  secure.Files
	once     string
	wait     time.Duration
	asJSON   bool
}

func newInit() *cobra.Command {
	var in initializer
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Create a cluster of nodes that have no data",
		Long: `Create a cluster of the nodes of --cluster. Nodes without data wait for this command unless all their
addresses are on loopback: they can't tell a first start from the loss of their disks. Don't run it
after such a loss while clients may hold locks; restore a backup instead.

Any node can take the request: at --addr with a login, or at --raft-addr with the cluster secret or
a node's certificate. The command fails if a node doesn't answer. If a node has data, the cluster
exists: the command changes nothing, and exits with 0, even without a quorum.`,
		Example: `  redfence cluster init --addr 10.0.0.1:6379 --password-file password
  redfence cluster init --raft-addr 10.0.0.1:7379 --cluster-secret-file secret`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return in.run(cmd) },
	}
	in.Bind(cmd)
	in.secret.Bind(cmd)
	f := cmd.Flags()
	f.StringVar(&in.raftAddr, "raft-addr", "", "Raft port of a node, in place of --addr and a login")
	f.StringVar(&in.raftTLS.Cert, "raft-tls-cert-file", "", "a node's certificate (PEM), for a --raft-addr with mTLS")
	f.StringVar(&in.raftTLS.Key, "raft-tls-key-file", "", "private key (PEM) of --raft-tls-cert-file")
	f.StringVar(&in.raftTLS.CA, "raft-tls-ca-file", "", "CA certificates (PEM) of the nodes, for --raft-tls-cert-file")
	f.StringVar(&in.once, "once", "", "file that records a success; if it exists, do nothing. Keep it outside the nodes' volumes")
	f.DurationVar(&in.wait, "wait", initWaitDefault, "how long to retry, as while the nodes start")
	f.BoolVar(&in.asJSON, "json", false, "print the result as JSON")
	return cmd
}

func (in *initializer) run(cmd *cobra.Command) error {
	request, err := in.request()
	if err != nil {
		return err
	}
	report := func(created bool, text string) error {
		return terminal.WriteResult(cmd.OutOrStdout(), in.asJSON, map[string]any{"created": created}, text+"\n")
	}
	if _, err := os.Stat(in.once); err == nil {
		return report(false, "nothing was done: "+terminal.Safe(in.once)+" records an earlier run")
	} else if !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--once: %w", err)
	}
	created, err := in.retry(cmd, request)
	if err != nil {
		return err
	}
	if in.once != "" {
		if err := os.WriteFile(in.once, nil, 0o644); err != nil {
			return fmt.Errorf("the cluster exists, but --once can't record that: %w", err)
		}
	}
	if created {
		return report(true, "created the cluster")
	}
	return report(false, "the cluster already exists")
}

// initRequest asks a node once to create the cluster, and returns false if it existed before.
type initRequest func(context.Context) (created bool, err error)

// request returns the request for the flags, or a usage error.
func (in *initializer) request() (initRequest, error) {
	hasCertificate := in.raftTLS != secure.Files{}
	switch {
	case in.wait < 0:
		return nil, exit.Usagef("--wait must not be negative")
	case in.raftAddr == "" && (hasCertificate || in.secret.IsArgument()):
		return nil, exit.Usagef("the cluster secret and the nodes' certificates are for the Raft port: set --raft-addr. At --addr, give a login, and --cacert for TLS")
	case in.raftAddr == "":
		return in.askAsClient, in.ReadCredentials()
	case hasCertificate && (in.raftTLS.Cert == "" || in.raftTLS.Key == "" || in.raftTLS.CA == ""):
		return nil, exit.Usagef("--raft-tls-cert-file, --raft-tls-key-file and --raft-tls-ca-file must be set together")
	}
	if err := checkRaftAddress(in.raftAddr); err != nil {
		return nil, err
	}
	secrets, err := in.secret.Read()
	if err != nil {
		return nil, err
	}
	var id *secure.Identity
	if hasCertificate {
		id, err = secure.Open(in.raftTLS, slog.New(slog.DiscardHandler))
		if err != nil {
			return nil, exit.Usagef("%w", err)
		}
	}
	return func(ctx context.Context) (bool, error) { return replica.RequestInit(ctx, in.raftAddr, secrets, id) }, nil
}

func (in *initializer) askAsClient(ctx context.Context) (bool, error) {
	t := in.Target // of several addresses each call takes the first that answers
	created, err := t.DoSlow(ctx, "redfence", "init")
	has := func(text string) bool { return err != nil && strings.Contains(err.Error(), text) }
	switch {
	case has(errtext.LoginUnchecked):
		err = refusedLogin{fmt.Errorf("%s: the node has no such user or password in its settings. %s", t.Addr, t.LoginHint())}
	case has(errtext.NoAuth), has(errtext.WrongPass), has(errtext.NoPerm):
		err = refusedLogin{err}
	}
	return created == int64(1), err
}

// refusedLogin marks an error that no retry ends.
type refusedLogin struct{ error }

// showsCluster reports whether a node has refused because the cluster exists.
func showsCluster(err error) bool {
	texts := []string{errtext.InitNoQuorum, errtext.InitHalted, errtext.InitMember, errtext.InitRecovered}
	return err != nil && slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) })
}

// retry repeats a request until the cluster exists or --wait has passed. It prints each new reason for a retry.
func (in *initializer) retry(cmd *cobra.Command, request initRequest) (created bool, err error) {
	ctx, stop := exit.OnSignal(cmd.Context())
	defer stop()
	printed := map[string]bool{}
	for began := time.Now(); ; {
		created, err = request(ctx)
		if showsCluster(err) { // a retry, or a job that is run again after a failure, would create an empty cluster once that data is lost
			fmt.Fprintln(cmd.ErrOrStderr(), terminal.Safe(err.Error()))
			return false, nil
		}
		if _, refused := err.(refusedLogin); err == nil || refused || time.Since(began) >= in.wait || ctx.Err() != nil {
			return created, err
		}
		if why := terminal.Safe(err.Error()); !printed[why] && len(printed) < reasonsMax {
			printed[why] = true
			fmt.Fprintln(cmd.ErrOrStderr(), "retrying:", why)
		}
		if err := operator.Pause(ctx); err != nil {
			return false, err
		}
	}
}
