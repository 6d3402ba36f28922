// Package backup has the commands backup, restore and recover. The last two work on a data directory, without a running node.
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

// NewBackup returns `redfence backup`.
func NewBackup() *cobra.Command {
	var o operator.Target
	var asJSON bool
	var keep int
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Write a backup of a running cluster",
		Long: `Write the state of a running cluster to a file: keys, locks and their leases, sessions, scripts and
the last fencing token. Any node can serve the backup, which includes every acknowledged write. FILE
appears only when it is complete. With - as FILE the backup goes to standard output, and only exit
status 0 shows that it is complete.

The command reads every record as redfence restore would. If that fails, it exits with status 1,
leaves FILE as it was, and keeps the new backup as FILE.rejected.

With --keep, FILE is a directory. Each backup is named after its time in UTC, and the oldest ones of
the same cluster are removed once it has passed that check. Of its rejected files, only the latest
is kept. A restored or recovered cluster is a new one: the earlier backups stay until you delete them.

redfence restore creates a new cluster from a backup.`,
		Example: `  redfence backup redfence.backup
  redfence backup /var/backups/redfence --keep 7`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := exit.OnSignal(cmd.Context())
			defer stop()
			if args[0] == "-" && asJSON {
				return exit.Usagef("--json and - are mutually exclusive: both write to standard output")
			}
			file := args[0]
			if cmd.Flags().Changed("keep") {
				if keep < 1 || file == "-" {
					return exit.Usagef("--keep requires a number of at least 1, and a directory as FILE")
				}
				dated, reservation, err := datedFile(file, time.Now())
				if err != nil {
					return err
				}
				defer os.Remove(reservation)
				file = dated
			}
			var got progressWriter
			progress := terminal.StartProgress(cmd.ErrOrStderr(), func() string { return "backup: " + terminal.Bytes(got.size.Load()) })
			defer progress.End()
			stderr := aboveProgress{cmd.ErrOrStderr(), progress}
			if file == "-" {
				return stream(ctx, &o, io.MultiWriter(cmd.OutOrStdout(), &got), stderr)
			}
			size, err := save(ctx, &o, file, &got, stderr)
			progress.End()
			if err == nil && keep > 0 {
				err = prune(file, "", keep, stderr)
			} else if errors.Is(err, errRejected) && keep > 0 { // a job that retries would fill the volume
				err = errors.Join(err, prune(file+rejectedSuffix, rejectedSuffix, 1, stderr))
			}
			if err != nil {
				return err
			}
			return terminal.WriteResult(cmd.OutOrStdout(), asJSON, map[string]any{"file": file, "bytes": size}, fmt.Sprintf("%s: %d bytes\n", file, size))
		},
	}
	o.Bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	cmd.Flags().IntVar(&keep, "keep", 0, "write a dated file into the directory FILE, and keep this many of the cluster's backups")
	return cmd
}

// progressWriter counts the bytes of a backup.
type progressWriter struct{ size atomic.Int64 }

func (w *progressWriter) Write(b []byte) (int, error) {
	w.size.Add(int64(len(b)))
	return len(b), nil
}

// save writes a backup beside the file, and gives it the file's name when it is whole.
func save(ctx context.Context, o *operator.Target, file string, got, warnings io.Writer) (size int64, err error) {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return 0, fmt.Errorf("%s exists and is not a regular file", file)
	}
	if real, err := filepath.EvalSymlinks(file); err == nil {
		file = real
	}
	client, err := o.Connect(ctx)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	f, err := os.CreateTemp(filepath.Dir(file), "."+filepath.Base(file)+".*")
	if errors.Is(err, os.ErrNotExist) {
		return 0, fmt.Errorf("directory %s does not exist: create it first", filepath.Dir(file))
	}
	if err != nil {
		return 0, err
	}
	defer func() {
		f.Close()
		if err != nil {
			_ = os.Remove(f.Name())
		}
	}()
	size, err = fetch(ctx, o, client, io.MultiWriter(f, got))
	if err != nil {
		return 0, err
	}
	if err := f.Sync(); err != nil {
		return 0, err
	}
	if err := publish(f, size, file, warnings); err != nil {
		return size, err
	}
	reportSaved(ctx, client)
	return size, nil
}

// reportSaved sets the node's metric of the last backup. The backup is good even if that fails.
func reportSaved(ctx context.Context, client *redis.Client) {
	_ = client.Do(ctx, "redfence", "backup", "saved").Err()
}

// stream writes a backup to a writer that can't be read again, and checks it on the way. A rejected one is written whole, too.
func stream(ctx context.Context, o *operator.Target, to, warnings io.Writer) error {
	client, err := o.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	r, w := io.Pipe()
	checked := make(chan error)
	go func() {
		err := check(r, warnings)
		_, _ = io.Copy(io.Discard, r) // fetch has the error
		checked <- err
	}()
	_, err = fetch(ctx, o, client, io.MultiWriter(to, w))
	w.CloseWithError(err)
	err = cmp.Or(err, <-checked)
	if err == nil {
		reportSaved(ctx, client)
	}
	return err
}

// fetch writes the parts of a new backup and returns their total size in bytes.
func fetch(ctx context.Context, o *operator.Target, client *redis.Client, to io.Writer) (size int64, err error) {
	id, err := o.SendSlow(ctx, client, operator.Timeout, "redfence", "backup")
	if err != nil && ctx.Err() == nil {
		return 0, err
	}
	for err == nil {
		var part string
		part, err = client.Do(ctx, "redfence", "backup", id).Text()
		if err != nil || part == "" {
			break
		}
		size += int64(len(part))
		_, err = io.WriteString(to, part)
	}
	switch {
	case ctx.Err() != nil:
		return 0, fmt.Errorf("backup failed: %w", context.Cause(ctx))
	case err != nil:
		return 0, o.Explain(err)
	}
	return size, nil
}
