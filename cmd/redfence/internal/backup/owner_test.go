package backup

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const owner, other = 65534, 65533

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// create creates an empty file and its parents.
func create(path string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600))
}

func needRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT RUN: needs root")
	}
}

func expectOwners(t *testing.T, dir string, want map[string]int) {
	t.Helper()
	for name, uid := range want {
		info, err := os.Stat(filepath.Join(dir, name))
		must(t, err)
		if got, _ := ownerOf(info); got != uid {
			t.Errorf("%s belongs to %d, want %d", name, got, uid)
		}
	}
}

// Only root's data files go to the directory's owner: no other file, and nothing that a link leads to.
func TestDataGoesToTheOwner(t *testing.T) {
	needRoot(t)
	dir := filepath.Join(t.TempDir(), "my data")
	want := map[string]int{
		"LOCK": owner, "node.json": owner, "snapshots/1": owner, "former-a/log/1": owner, "users.json": other,
		"node.key": 0, "lost+found/1": 0, "../outside/1": 0,
	}
	for name := range want {
		must(t, create(filepath.Join(dir, name)))
	}
	must(t, os.Chown(filepath.Join(dir, "users.json"), other, other))
	must(t, os.Symlink("../outside", filepath.Join(dir, "log")))
	must(t, os.Chown(dir, owner, owner))
	var stderr bytes.Buffer
	if err := asOwner(dir, &stderr, func() error { return nil }); err != nil || stderr.Len() > 0 {
		t.Errorf("got %v and %q", err, &stderr)
	}
	want["snapshots"], want["lost+found"], want["../outside"] = owner, 0, 0
	expectOwners(t, dir, want)
}

// A failed command gives away what it has left in a data directory, and nothing in any other directory.
func TestOwnersAfterAFailure(t *testing.T) {
	needRoot(t)
	for file, uid := range map[string]int{"node.json": owner, "recovered/node.json": owner, "recovered/photo": 0, "snapshots/etc/shadow": 0} {
		dir, refused := t.TempDir(), errors.New("refused")
		must(t, errors.Join(create(filepath.Join(dir, file)), create(filepath.Join(dir, "LOCK")), os.Chown(dir, owner, owner)))
		var stderr bytes.Buffer
		if err := asOwner(dir, &stderr, func() error { return refused }); err != refused || stderr.Len() > 0 {
			t.Errorf("with %s, got %v and %q", file, err, &stderr)
		}
		expectOwners(t, dir, map[string]int{file: uid, "LOCK": uid})
	}
}

// The printed command covers all that the node's user must enter.
func TestPrintedChown(t *testing.T) {
	needRoot(t)
	base, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	base = filepath.Join(base, "my disk")
	must(t, errors.Join(os.MkdirAll(filepath.Join(base, "target"), 0o700), os.Symlink("target", filepath.Join(base, "link"))))
	t.Chdir(base)
	for dir, want := range map[string]string{"data": "data", "-odd/": "-odd", "link": "target", "p/q/r": "p"} {
		var stderr bytes.Buffer
		must(t, asOwner(dir, &stderr, func() error { return create(filepath.Join(dir, "node.json")) }))
		want = "chown -R redfence: '" + filepath.Join(base, want) + "'\n"
		if !strings.HasSuffix(stderr.String(), want) {
			t.Errorf("for %s, got %q, want %q", dir, &stderr, want)
		}
	}
}
