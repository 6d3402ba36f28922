package testenv

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Source returns a directory with the source of an earlier commit. It skips the test without git or that commit, as in a
// shallow clone. Concurrent tests and processes may call it.
//
// The directory is in TEST_CACHE, which make sets for all clones, or else below tmp.
// Build there without -trimpath, which would compile the standard library and all dependencies a second time.
func Source(tb testing.TB, commit string) string {
	tb.Helper()
	root := Root(tb)
	dir := filepath.Join(cmp.Or(os.Getenv("TEST_CACHE"), filepath.Join(root, "tmp")), "releases", commit)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	archive, err := exec.Command("git", "-C", root, "archive", "--format=zip", "-0", commit).Output()
	if err != nil {
		tb.Skipf("NOT RUN: needs git and commit %s (git fetch --unshallow): %v", commit, err)
	}
	if err := unpack(archive, dir); err != nil {
		tb.Fatal(err)
	}
	return dir
}

// unpack creates dir from a zip archive, atomically.
func unpack(archive []byte, dir string) error {
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), ".partial-") // the dot hides it from ./...
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	if err := os.CopyFS(partial, files); err != nil {
		return err
	}
	if err := os.Rename(partial, dir); !errors.Is(err, os.ErrExist) { // another test may have been first
		return err
	}
	return nil
}
