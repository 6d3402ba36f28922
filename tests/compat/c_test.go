package compat_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
)

const noTLSinHiredis = "TLS needs hiredis 1.0, and is not tested"

var languageC = &toolchain{
	name:    "c",
	prepare: prepareC,
	libraries: []library{
		{Name: "hiredis", Language: "C", NoTLS: noTLSinHiredis, TokenCode: "hiredis"},
		{Name: "redlock-cpp", Language: "C++", Spoken: true, Masters: true, NoLogin: true, NoTLS: noTLSinHiredis, TokenCode: "redlock-cpp",
			None: map[string]string{"extend": "`ContinueLock` can't extend a lock that `Lock` acquired."}},
		{Name: "redlock-cpp, ContinueLock", Language: "C++", Spoken: true, Masters: true, NoLogin: true, NoTLS: noTLSinHiredis, TokenCode: "redlock-cpp",
			Token: "Each `ContinueLock` gets a new token."},
	},
	snippets: []snippet{
		{Title: "hiredis", File: "snippet/hiredis.c", run: cRun},
	},
}

func prepareC(t *testing.T) (runner, error) {
	if err := havePackages("c", "gcc"); err != nil {
		return nil, err
	}
	program := filepath.Join(t.TempDir(), "compat")
	sources, err := filepath.Glob("c/*.c")
	if err != nil {
		return nil, err
	}
	args := append([]string{"-std=gnu11", "-O1", "-Wall", "-Wextra", "-Werror", "-pthread", "-o", program}, sources...)
	if out, err := exec.Command("gcc", append(args, "-lhiredis")...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build: %v\n%s", err, out)
	}
	return func(args ...string) *exec.Cmd { return exec.Command(program, args...) }, nil
}

// cRun compiles the snippet beside its copy and runs it.
func cRun(_ runner, file string) *exec.Cmd {
	return exec.Command("sh", "-c", `gcc -Wall -o "$0.out" "$0" -lhiredis && exec "$0.out"`, file)
}
