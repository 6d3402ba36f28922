package cluster

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/replica"
)

// verifyTimeout bounds a hash check, which takes a few seconds for each million locks.
const verifyTimeout = 5 * time.Minute

// seeDiverged names the procedure for a member that has diverged.
const seeDiverged = "see docs/recovery.md#diverged-replicas"

func newVerify() *cobra.Command {
	var o operator.Target
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check that all replicas have the same state",
		Long: `Compare the state hashes of all members at one log index, as the cluster does by itself every
--hash-check-interval. Any node can take the request, and clients are served meanwhile. A member
that differs from a quorum is checked again at once, and halts if it still differs.

The exit status is 0 only if all members were compared and are equal, or if there is only one.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			v, err := o.DoWithin(cmd.Context(), verifyTimeout, "redfence", "verify")
			if err != nil {
				return err
			}
			index, members := model.ParseHashes(operator.Value(v))
			if asJSON {
				err = terminal.WriteJSON(cmd.OutOrStdout(), v)
			} else {
				err = writeHashes(cmd.OutOrStdout(), index, members)
			}
			return errors.Join(err, verifyError(members))
		},
	}
	o.Bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

func writeHashes(w io.Writer, index int64, members []replica.MemberHash) error {
	t := terminal.Table{Columns: []terminal.Column{{Title: "NODE", Min: 8}, {Title: "RESULT"}, {Title: fmt.Sprint("HASH AT ENTRY ", index), Min: 16}}}
	for _, m := range members {
		if len(members) == 1 && m.Result == replica.HashEqual {
			m.Result = "not compared: the only member"
		}
		t.Add(terminal.Safe(m.Node), terminal.Safe(m.Result), terminal.Safe(m.Hash))
	}
	columns, _ := terminal.Size(w)
	return t.Write(w, columns)
}

// verifyError returns nil if all members are equal.
func verifyError(members []replica.MemberHash) error {
	var diverged, missing []string
	for _, m := range members {
		if m.Result == replica.HashDiffers || m.Result == replica.HashHalted {
			diverged = append(diverged, terminal.Safe(m.Node))
		} else if m.Hash == "" {
			missing = append(missing, terminal.Safe(m.Node))
		}
	}
	switch {
	case len(diverged) > 0:
		return fmt.Errorf("diverged: %s; %s", strings.Join(diverged, ", "), seeDiverged)
	case len(missing) > 0:
		return fmt.Errorf("no hash from %s: down or lagging; see redfence cluster status", strings.Join(missing, ", "))
	}
	return nil
}
