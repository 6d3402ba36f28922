package replica

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
)

// saveBackup writes a backup of a node to a file and returns its name.
func saveBackup(t *testing.T, n *Node) string {
	t.Helper()
	var id string
	eventually(t, 10*time.Second, "the cluster has a leader, and a state to back up", func() (ok bool) {
		var err error
		id, err = n.Backup(t.Context())
		if err != nil && !errors.Is(err, ErrNoLeader) {
			t.Fatal(err)
		}
		return err == nil
	})
	var whole []byte
	for {
		part, err := n.BackupPart(id)
		if err != nil {
			t.Fatalf("after %d bytes: %v", len(whole), err)
		}
		if len(part) == 0 {
			break
		}
		whole = append(whole, part...)
	}
	file := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(file, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestRestoreBackup checks that the backup of a follower has the last acknowledged writes, and becomes a cluster that the
// other nodes join with empty disks. A command that waited for a lock is gone: the next one gets the lock.
func TestRestoreBackup(t *testing.T) { inVirtualTime(t, testRestoreBackup) }

func testRestoreBackup(t *testing.T) {
	c := newCluster(t, 3)
	l := c.leader()
	follower := c.another(l)
	for i := range 50 {
		wantReply(t, do(t, c.nodes[l], "set", fmt.Sprint("k", i), "v", "nx", "px", "60000"), reply.OK)
	}
	do(t, c.nodes[l], "lock.acquire", "door", "alice", "60000")
	block(t, c.nodes[follower], "lock.acquire", "door", "bob", "60000", "wait", "60000")
	before := do(t, c.nodes[l], "lock.token", "k49").Int
	file := saveBackup(t, c.nodes[follower])
	for i := range c.nodes {
		c.stop(i)
		c.cfgs[i].Dir = t.TempDir()
	}
	made, err := RestoreBackup(file, c.cfgs[0], 0)
	if err != nil {
		t.Fatal(err)
	}
	if made.Keys != 51 {
		t.Errorf("the backup has %d keys, want 51", made.Keys)
	}
	for i := range c.nodes {
		c.start(i)
	}
	c.ready()
	eventually(t, 10*time.Second, "three voters", func() bool { _, others := c.nodes[0].raft.Voters(); return len(others) == 2 })
	n := c.nodes[2]
	for i := range 50 {
		wantReply(t, do(t, n, "set", fmt.Sprint("k", i), "w", "nx", "px", "60000"), reply.Null)
	}
	if ttl := do(t, n, "pttl", "k0").Int; ttl <= 0 || ttl > 60_000 {
		t.Errorf("a lease of 60 s has %d ms left", ttl)
	}
	wantReply(t, do(t, n, "lock.release", "door", "alice"), reply.Integer(1))
	got := do(t, n, "lock.acquire", "door", "carol", "60000")
	if len(got.Elems) != 2 || got.Elems[0].Int <= before || got.Elems[0].Int <= int64(made.Tokens) {
		t.Errorf("carol got %+v; tokens had come to %d, and go on above %d", got, before, made.Tokens)
	}
}

// TestRestoreFromADirectory checks that the directory of one node has all acknowledged entries, with and without a snapshot,
// and can become a new cluster after a majority has lost its disks.
func TestRestoreFromADirectory(t *testing.T) { inVirtualTime(t, testRestoreFromADirectory) }

func testRestoreFromADirectory(t *testing.T) {
	for _, kind := range []string{LogStoreWAL, LogStoreBolt} {
		c := newCluster(t, 3, func(cfg *Config) { cfg.LogStore = kind })
		left := c.leader()
		for i, snapshot := range []bool{false, true, false} {
			wantReply(t, do(t, c.nodes[left], "set", fmt.Sprint("k", i), "v", "nx", "px", "600000"), reply.OK)
			if snapshot {
				if err := c.nodes[left].Snapshot(); err != nil {
					t.Fatal(err)
				}
			}
		}
		dir := c.cfgs[left].Dir
		cfg := testConfig(t, "new", t.TempDir())
		if _, err := RestoreBackup(dir, cfg, 0); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf("from a running node: %v", err)
		}
		for i := range c.nodes {
			c.stop(i)
		}
		made, err := RestoreBackup(dir, cfg, 0)
		if err != nil {
			t.Fatal(err)
		}
		if made.Keys != 3 {
			t.Errorf("%d keys, want 3", made.Keys)
		}
		n := start(t, cfg)
		ready(t, n)
		for i := range 3 {
			wantReply(t, do(t, n, "get", fmt.Sprint("k", i)), reply.String("v"))
		}
	}
}

// TestUnreadBackup checks that a backup that is not read is given up, so that the next one can begin, and that Close doesn't
// wait for it.
func TestUnreadBackup(t *testing.T) { inVirtualTime(t, testUnreadBackup) }

func testUnreadBackup(t *testing.T) {
	n := start(t, testConfig(t, "n1", t.TempDir()))
	ready(t, n)
	for range 50 { // more than is written before the first part is read
		do(t, n, "set", rand.Text(), strings.Repeat("x", 100_000))
	}
	first, err := n.Backup(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.Backup(t.Context()); err != errBackupOpen {
		t.Errorf("got %v, want %v", err, errBackupOpen)
	}
	n.backups.end(n.backups.open) // as its timer does
	if _, err := n.BackupPart(first); err != ErrNoBackup {
		t.Errorf("got %v, want %v", err, ErrNoBackup)
	}
	if _, err := n.Backup(t.Context()); err != nil {
		t.Error(err)
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}
