package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"github.com/redis/go-redis/v9"
	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/replica"
)

func newBackup() *cobra.Command {
	var o operator
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Write everything that a cluster holds to a file",
		Long: `Write all that a running cluster holds to a file: keys, locks and their leases,
sessions, scripts and the last fencing token. Any node can be asked; everything
that was acknowledged before is in it. The file gets its name when it is whole; with -
in its place the backup goes to standard output, and only status 0 says that it is whole.

redfence restore makes a new cluster of it.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			if args[0] == "-" && asJSON {
				return usagef("--json and - exclude one another: both go to standard output")
			}
			var got progressWriter
			progress := terminal.StartProgress(cmd.ErrOrStderr(), func() string { return "backup: " + terminal.Bytes(got.size.Load()) })
			defer progress.End()
			if args[0] == "-" {
				return o.stream(ctx, cmd.OutOrStdout(), &got)
			}
			size, err := o.backup(ctx, args[0], &got)
			progress.End()
			if err != nil {
				return err
			}
			if asJSON {
				return writeJSON(cmd.OutOrStdout(), map[string]any{"file": args[0], "bytes": size})
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %d bytes\n", args[0], size)
			return err
		},
	}
	o.bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

// progressWriter counts the bytes of a backup.
type progressWriter struct{ size atomic.Int64 }

func (w *progressWriter) Write(b []byte) (int, error) {
	w.size.Add(int64(len(b)))
	return len(b), nil
}

// backup writes a backup beside the file, and gives it the file's name when it is whole.
func (o *operator) backup(ctx context.Context, file string, got io.Writer) (size int64, err error) {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return 0, fmt.Errorf("%s is there and is no regular file", file)
	}
	if real, err := filepath.EvalSymlinks(file); err == nil {
		file = real
	}
	client, err := o.connect(ctx)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	f, err := os.CreateTemp(filepath.Dir(file), "."+filepath.Base(file)+".*")
	if errors.Is(err, os.ErrNotExist) {
		return 0, fmt.Errorf("there is no folder %s: create it first", filepath.Dir(file))
	}
	if err != nil {
		return 0, err
	}
	defer func() {
		f.Close()
		if err != nil {
			os.Remove(f.Name())
		}
	}()
	size, err = fetchBackup(ctx, client, io.MultiWriter(f, got))
	switch {
	case ctx.Err() != nil:
		return 0, fmt.Errorf("no backup: %w", context.Cause(ctx))
	case err != nil:
		return 0, o.failed(err)
	}
	if err := f.Sync(); err != nil {
		return 0, err
	}
	if err := replica.CheckBackup(f.Name()); err != nil {
		return 0, err
	}
	return size, os.Rename(f.Name(), file)
}

// stream writes a backup to a writer that can't be read again.
func (o *operator) stream(ctx context.Context, to, got io.Writer) error {
	client, err := o.connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	sum := new(replica.BackupSum)
	_, err = fetchBackup(ctx, client, io.MultiWriter(to, sum, got))
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("no backup: %w", context.Cause(ctx))
	case err != nil:
		return o.failed(err)
	case !sum.IsValid():
		return errors.New("the backup is damaged: it was changed on its way")
	}
	return nil
}

// fetchBackup writes the parts of a new backup and returns their total size in bytes.
func fetchBackup(ctx context.Context, client *redis.Client, to io.Writer) (size int64, err error) {
	id, err := client.Do(ctx, "redfence", "backup").Text()
	for err == nil {
		var part string
		part, err = client.Do(ctx, "redfence", "backup", id).Text()
		if err != nil || part == "" {
			break
		}
		size += int64(len(part))
		_, err = io.WriteString(to, part)
	}
	return size, err
}

func newRestore() *cobra.Command {
	c := defaultConfig()
	var floor uint64
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Make a new cluster of one node from a backup",
		Long: `Make the data directory of one node from a backup. The node is then a cluster of its
own. Do this on one node only: start the others with empty directories, and they join it.

FILE may be a pipe, or - for standard input. It may also be the data directory of a
stopped node, which is only read: that is for the loss of a majority of the disks.

Locks that were taken since the backup are not in it. Stop every client first, and
wait until the longest lease is over that one of them may still count on. Leases in
the backup have what they had left when it was made.

Fencing tokens go on above all that were given before, as long as the clock of this
machine is right. Otherwise --token-floor must name a number above all that any
resource has seen.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.checkIdentity(); err != nil {
				return usageError{err}
			}
			progress := terminal.StartProgress(cmd.ErrOrStderr(), func() string { return "restoring " + shown(args[0]) })
			into := replica.Config{NodeID: c.NodeID, Dir: c.DataDir, LogStore: c.LogStore, Log: warnings(cmd.ErrOrStderr(), progress)}
			r, err := restore(args[0], cmd.InOrStdin(), into, floor)
			progress.End()
			if err != nil {
				return err
			}
			printIfRounded(cmd.ErrOrStderr(), r.Tokens)
			if asJSON {
				return writeJSON(cmd.OutOrStdout(), map[string]any{
					"data_dir": c.DataDir, "node": c.NodeID, "cluster": r.Cluster, "keys": r.Keys, "former_cluster": r.Former, "entry": r.Index, "tokens_above": r.Tokens,
				})
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: node %s of the new cluster %s, with %d keys that cluster %s had at entry %d\n"+
				"fencing tokens go on above %d\nstart this node first; the others join it with empty directories\n",
				c.DataDir, c.NodeID, r.Cluster, r.Keys, r.Former, r.Index, r.Tokens)
			return err
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&c.NodeID, "node-id", c.NodeID, "name of the node")
	fs.StringVar(&c.DataDir, "data-dir", c.DataDir, "folder for its data, new or empty")
	fs.Var(choice{&c.LogStore, logStores}, "log-store", "how its log will be stored: wal or bolt")
	fs.Uint64Var(&floor, "token-floor", 0, "a number above which fencing tokens continue, if the clock was ever wrong"+roundedHelp)
	fs.BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

// restore restores the backup in a file, or on standard input if file is "-".
func restore(file string, stdin io.Reader, cfg replica.Config, floor uint64) (replica.Restored, error) {
	if file == "-" {
		return replica.RestoreBackupFrom(stdin, "on standard input", cfg, floor)
	}
	return replica.RestoreBackup(file, cfg, floor)
}
