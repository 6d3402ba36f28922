package compat_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var rust = &toolchain{
	name:    "rust",
	prepare: prepareRust,
	libraries: []library{
		{Name: "rslock", Language: "Rust", Masters: true, TokenCode: "rslock",
			Quirks: "With `tokio-comp`, call `unlock`: dropping a guard doesn't release."},
		{Name: "redis-rs", Language: "Rust", TokenCode: "redis-rs"},
	},
	snippets: []snippet{
		{Title: "rslock", File: "snippet/rslock.rs", run: rustSnippet},
		{Title: "redis-rs", File: "snippet/redis.rs", run: rustSnippet},
	},
}

func prepareRust(*testing.T) (runner, error) {
	if err := havePrograms("cargo"); err != nil {
		return nil, err
	}
	target, err := compatDir("rust/target")
	if err != nil {
		return nil, err
	}
	// Clones share the target directory, and cargo goes by modification times: keep only the libraries.
	if err := runTwice("rust", "cargo", "clean", "--quiet", "--locked", "--target-dir", target, "--package", "rust"); err != nil {
		return nil, err
	}
	if err := runTwice("rust", "cargo", "build", "--quiet", "--locked", "--target-dir", target, "--bin", "rust"); err != nil {
		return nil, err
	}
	program := filepath.Join(target, "debug", "rust")
	return func(args ...string) *exec.Cmd { return exec.Command(program, args...) }, nil
}

// rustSnippet runs the file in its place in a copy of the whole package, which
// shares what is built.
func rustSnippet(_ runner, file string) *exec.Cmd {
	name := filepath.Base(file)
	dir := filepath.Join(filepath.Dir(file), "package")
	target, err := compatDir("rust/target")
	if err == nil {
		err = os.CopyFS(dir, os.DirFS("rust"))
	}
	if err == nil {
		err = os.Rename(file, filepath.Join(dir, "snippet", name))
	}
	if err != nil {
		panic(err)
	}
	cmd := exec.Command("cargo", "run", "--quiet", "--locked", "--offline", "--target-dir", target, "--bin", "snippet-"+strings.TrimSuffix(name, ".rs"))
	cmd.Dir = dir
	return cmd
}
