package replica

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
)

// A backup has the format of a snapshot file, so that its checksum shows whether it is complete. A client reads it in parts
// over its connection. The node writes nothing to its own disk: a node whose disk is full ends.

var (
	// ErrNoBackup is returned for a part of a backup that doesn't exist or was given up.
	ErrNoBackup   = errors.New("no such backup: it is given up when nothing was read for a while")
	errBackupOpen = errors.New("another backup is being read from this node: ask another node, or again in a moment")
)

// backups has the open backup. There is at most one.
type backups struct {
	mu   sync.Mutex
	open *backup
}

// backup is a captured state that a client reads.
type backup struct {
	id   string
	from *io.PipeReader
	idle *time.Timer // closes the backup if no part is read
}

// Backup begins a backup and returns its id for BackupPart. The backup has every write that any node had acknowledged before
// the call. The error is ErrNoLeader, ErrClosed, or describes the problem.
func (n *Node) Backup(ctx context.Context) (id string, err error) {
	if err := n.catchUp(ctx, false, n.members.WithDiskTimeout); err != nil {
		return "", err
	}
	snap, hasCluster := n.state.Capture(), false
	n.state.View(func(s *fsm.State) { hasCluster = s.Cluster().Cluster != "" })
	if !hasCluster { // the first leader has yet to append the cluster's record
		return "", ErrNoLeader
	}
	from, to := io.Pipe()
	b := &backup{id: peers.RandomID(), from: from}
	if !n.backups.begin(b) {
		return "", errBackupOpen
	}
	term := n.raft.Term()
	// Close doesn't wait for this goroutine, which uses only memory of the node.
	go func() { to.CloseWithError(writeBackup(to, snap, term, n.stop)) }()
	return b.id, nil
}

// Limits of a backup.
const (
	// BackupPartMax is the size of a part in bytes. Only the last one is smaller.
	BackupPartMax = 256 << 10
	// backupIdle is how long a backup stays open while no part is read.
	backupIdle = 10 * time.Second
)

// writeBackup writes a backup as raft's snapshot store writes a snapshot.
func writeBackup(to io.Writer, snap *fsm.Snapshot, term uint64, stop <-chan struct{}) error {
	out, err := storage.NewSnapshotWriter(to, &raft.SnapshotMeta{Version: 1, Index: snap.Index(), Term: term})
	if err != nil {
		return err
	}
	if _, err := snap.WriteTo(statemachine.PausingWriter(out, stop)); err != nil {
		return err
	}
	return out.Finish()
}

// begin makes b the open backup. It returns false if there is one already.
func (bs *backups) begin(b *backup) bool {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if bs.open != nil {
		return false
	}
	bs.open, b.idle = b, time.AfterFunc(backupIdle, func() { bs.end(b) })
	return true
}

// end closes a backup, or any open one if b is nil. The writer of the backup gets an error.
func (bs *backups) end(b *backup) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if bs.open != nil && (b == nil || bs.open == b) {
		bs.open.idle.Stop()
		bs.open.from.Close()
		bs.open = nil
	}
}

// BackupPart returns the next part of a backup, or an empty one at the end. The error is ErrNoBackup.
func (n *Node) BackupPart(id string) ([]byte, error) {
	n.backups.mu.Lock()
	b := n.backups.open
	n.backups.mu.Unlock()
	if b == nil || b.id != id {
		return nil, ErrNoBackup
	}
	b.idle.Reset(backupIdle)
	part := make([]byte, BackupPartMax)
	size, err := io.ReadFull(b.from, part)
	switch {
	case err == io.EOF:
		n.backups.end(b)
	case err != nil && err != io.ErrUnexpectedEOF:
		return nil, ErrNoBackup
	}
	return part[:size], nil
}
