package replica

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/server/replica/storage"
)

func releasedBackup(t *testing.T, release string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "released", release+".backup"))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// TestReleasedBackupsRestore checks that a backup of each release is restored from a stream. That of cf53a89 is a snapshot file.
func TestReleasedBackupsRestore(t *testing.T) { inVirtualTime(t, testReleasedBackupsRestore) }

func testReleasedBackupsRestore(t *testing.T) {
	files, _ := filepath.Glob(filepath.Join(unpack(t, "testdata/released/cf53a89-snapshot.tar.gz"), "snapshots", "*.snap"))
	snapshot, err := os.ReadFile(files[len(files)-1])
	if err != nil {
		t.Fatal(err)
	}
	backups := map[string][]byte{"cf53a89": snapshot}
	for _, release := range releases[1:] {
		backups[release] = releasedBackup(t, release)
	}
	for release, data := range backups {
		cfg := testConfig(t, "n1", t.TempDir())
		made, err := RestoreBackupFrom(iotest.OneByteReader(bytes.NewReader(data)), release, cfg, 0)
		if err != nil {
			t.Fatal(err)
		}
		// The padding stands for the records of a large backup, which are not read.
		file := testenv.WriteFile(t, t.TempDir(), "backup", string(data)+strings.Repeat("x", 1<<20))
		if got := BackupCluster(file); got != made.Former {
			t.Errorf("%s: the cluster is %q, want %q", release, got, made.Former)
		}
		n := start(t, cfg)
		ready(t, n)
		wantReply(t, do(t, n, "get", "door"), reply.String("alice"))
	}
}

// TestRestoreNamesTheCause checks that only a damaged backup is called damaged, and that a refused one creates nothing.
func TestRestoreNamesTheCause(t *testing.T) {
	t.Parallel()
	whole := string(releasedBackup(t, "3b3ef40"))
	var newer bytes.Buffer
	w, _ := storage.NewSnapshotWriter(&newer, &raft.SnapshotMeta{Version: 1})
	w.Write([]byte("REDFENCE\x7f"))
	w.Finish()
	text := strings.NewReader
	failsAfter := func(size int) io.Reader {
		return io.MultiReader(text(whole[:size]), iotest.ErrReader(errors.New("input/output error")))
	}
	for i, c := range []struct {
		from io.Reader
		want string
	}{
		{text(""), "it is empty"},
		{text("\x1f\x8b\x08"), "gzip -dc"},
		{text("\x28\xb5\x2f\xfd"), "zstd -dc"},
		{text(strings.Repeat("\x00", 257) + "ustar"), "archive"},
		{text("REDIS0011"), "RDB"},
		{text("Permission denied\n"), "doesn't begin like"},
		{text("RFSNAP2\n" + whole[8:]), "upgrade the binary"},
		{&newer, "upgrade the binary"},
		{failsAfter(0), "input/output error"},
		{failsAfter(20), "input/output error"},
		{failsAfter(len(whole) / 2), "input/output error"},
		{failsAfter(len(whole)), "input/output error"},
		{text(whole[:3]), "damaged"},
		{text(whole[:len(whole)-1]), "damaged"},
		{text(whole + whole), "damaged"},
		{text(strings.Replace(whole, "REDFENCE", "REDFENCE\x7f", 1)), "damaged"},
	} {
		dir := filepath.Join(t.TempDir(), "new")
		_, err := RestoreBackupFrom(c.from, "file", Config{NodeID: "n1", Dir: dir}, 0)
		if err == nil || !strings.Contains(err.Error(), c.want) || c.want != "damaged" && strings.Contains(err.Error(), "damaged") {
			t.Errorf("case %d: got %v, want %q", i, err, c.want)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("case %d: the directory was created", i)
		}
	}
}

// TestRestoreNoticesFlips checks that a backup with one wrong byte is refused, though it is decoded before it is verified.
func TestRestoreNoticesFlips(t *testing.T) {
	t.Parallel()
	data := releasedBackup(t, "3b3ef40")
	for at := 0; at < len(data); at += 1 + at/32 {
		data[at] ^= 0x40
		if _, err := readBackup(bytes.NewReader(data), "file", &Config{}); err == nil || at >= 8 && !strings.Contains(err.Error(), "truncated or damaged") {
			t.Fatalf("byte %d: got %v", at, err)
		}
		data[at] ^= 0x40
	}
}
