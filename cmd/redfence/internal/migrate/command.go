package migrate

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

// New returns `redfence migrate`.
func New() *cobra.Command {
	from, to := endpoint{flag: "from", role: "source"}, endpoint{flag: "to", role: "target"}
	var o options
	var asJSON bool
	var user string
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Copy the locks of a Redis master to Redfence, or back",
		Long: `Copy the keys of a Redis master, with their remaining TTLs, to a seat or the shared port, or the other
way. A lease may grow, and never shrinks. The source is only read. Native locks and sessions are
refused, and the values of LOCK.TOKEN don't move.

Close the source to its clients first, and open the target to them only after exit status 0:
docs/moving.md has the steps. CLIENT PAUSE is not enough. The command refuses a source that has
replicas, Sentinels or other connections, or changes during the copy, and a target that has matching
keys.

All databases are copied, unless --from names one. Then --to may name another.`,
		Example: `  redfence migrate --from 10.0.0.1:6379 --to 10.0.0.1:6381 --dry-run
  redfence migrate --from redis://old:6390/2 --to new:6380 --match 'lock:*'`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, e := range []*endpoint{&from, &to} {
				if err := e.read(user); err != nil {
					return err
				}
			}
			if to.HasDB && !from.HasDB {
				return exit.Usagef("only --to names a database: name one in --from too, or in neither to copy all")
			}
			if o.discardWrites && !o.replace {
				return exit.Usagef("--discard-writes requires --replace")
			}
			if !to.HasDB {
				to.DB, to.HasDB = from.DB, from.HasDB
			}
			return execute(cmd, from, to, o, asJSON)
		},
	}
	fs := cmd.Flags()
	settings.InGroup(fs, settings.GroupConnection, from.bind)
	settings.InGroup(fs, settings.GroupConnection, to.bind)
	settings.InGroup(fs, settings.GroupConnection, func(fs *pflag.FlagSet) {
		fs.StringVar(&user, "user", "", "user for a URL without credentials; if a server refuses it, the default user is tried (environment: "+settings.VariableOf("user")+")")
	})
	settings.UseVariables(cmd, settings.PasswordVariable)
	fs.StringArrayVar(&o.match, "match", nil, "copy only the keys that match this glob `pattern`; can be repeated")
	fs.StringArrayVar(&o.exclude, "exclude", nil, "leave out the keys that match this `pattern`; can be repeated")
	fs.StringArrayVar(&o.allowedUsers, "allow-user", nil, "accept connections and sessions of this `user`, which must not touch the copied keys; can be repeated")
	fs.BoolVar(&o.dryRun, "dry-run", false, "write nothing, and name the keys, users and commands that would fail on the target; run it while the source is in use")
	fs.BoolVar(&o.failoverOff, "failover-off", false, "accept a source with replicas or Sentinels: you have made sure that no replica can be promoted")
	fs.BoolVar(&o.replace, "replace", false, "first delete all matching keys of the target, as after an interrupted copy")
	fs.BoolVar(&o.discardWrites, "discard-writes", false, "let --replace also delete keys that clients have written to the target: their locks are lost, and counters go back")
	fs.BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

func execute(cmd *cobra.Command, from, to endpoint, o options, asJSON bool) (err error) {
	ctx, stop := exit.OnSignal(cmd.Context())
	defer stop()
	m, began := &migration{options: o, progress: startProgress(cmd.ErrOrStderr())}, time.Now()
	m.from, err = connect(ctx, from)
	if err == nil {
		m.to, err = connect(ctx, to)
		if err == nil {
			err = m.run()
		}
	}
	m.line.End()
	if err != nil {
		m.report.Error = err.Error()
		_ = terminal.WriteResult(cmd.OutOrStdout(), asJSON, m.report, "")
		return err
	}
	if m.report.Keys == 0 {
		m.warn("the source has no matching keys")
	}
	text := fmt.Sprintf("Copied %v from %v to %v in %.1f s. Clients may use the target now.\n", &m.report, m.from, m.to, time.Since(began).Seconds())
	if o.dryRun {
		text = fmt.Sprintf("Would copy %v from %v to %v.\n", &m.report, m.from, m.to)
	}
	return terminal.WriteResult(cmd.OutOrStdout(), asJSON, m.report, text)
}
