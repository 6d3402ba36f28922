package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Only root's data files go to the directory's owner: no other file, and nothing that a link leads to.
func TestGiveToOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT RUN: needs root")
	}
	const owner, other = 65534, 65533
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join(t.TempDir(), "my data")
	want := map[string]int{
		"LOCK": owner, "node.json": owner, "snapshots/1": owner, "former-a/log/1": owner, "users.json": other,
		"node.key": 0, "lost+found/1": 0, "../outside/1": 0,
	}
	for name := range want {
		path := filepath.Join(dir, name)
		must(os.MkdirAll(filepath.Dir(path), 0o700))
		must(os.WriteFile(path, nil, 0o600))
	}
	must(os.Chown(filepath.Join(dir, "users.json"), other, other))
	must(os.Symlink("../outside", filepath.Join(dir, "log")))

	var stderr bytes.Buffer
	if giveToOwner(dir, true, &stderr); !strings.Contains(stderr.String(), "chown -R redfence: '"+dir+"'") {
		t.Errorf("for a directory of root, got %q, want the chown command", &stderr)
	}
	stderr.Reset()
	must(os.Chown(dir, owner, owner))
	if giveToOwner(dir, true, &stderr); stderr.Len() > 0 {
		t.Errorf("got %q", &stderr)
	}
	want["snapshots"], want["lost+found"], want["../outside"] = owner, 0, 0
	for name, uid := range want {
		info, err := os.Stat(filepath.Join(dir, name))
		must(err)
		if got, _ := ownerOf(info); got != uid {
			t.Errorf("%s belongs to %d, want %d", name, got, uid)
		}
	}
}
