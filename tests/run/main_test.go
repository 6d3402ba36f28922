//go:build linux

package run

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

func TestMain(m *testing.M) {
	if program := programs[filepath.Base(os.Args[0])]; program != nil {
		if err := program(os.Args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(2)
		}
		return
	}
	hideDescriptors()
	code := m.Run()
	process.Cleanup()
	os.Exit(code)
}

// hideDescriptors keeps the descriptors that the tests inherited, such as those of make, from the scripts.
func hideDescriptors() {
	entries, _ := os.ReadDir("/proc/self/fd") // no test passes without /proc
	for _, e := range entries {
		if fd, _ := strconv.Atoi(e.Name()); fd > 2 {
			syscall.CloseOnExec(fd)
		}
	}
}

// rig is what the cases of a test share.
type rig struct {
	node  *process.Node
	redis *redis.Client
	bin   string // directory with redfence and the programs, which every user can execute
}

func newRig(t *testing.T) *rig {
	t.Helper()
	self, err := os.Executable()
	check(t, err)
	r := &rig{node: process.Start(t, 1).Nodes[0], bin: publicDir(t, 0o755)}
	r.redis = r.node.Redis() // its first call is not safe for concurrent use
	install(t, process.Binary(t), filepath.Join(r.bin, "redfence"))
	install(t, self, filepath.Join(r.bin, "tests"))
	for name := range programs {
		check(t, os.Symlink("tests", filepath.Join(r.bin, name)))
	}
	return r
}

// install copies a program. A descriptor for writing in this process could leak into a concurrent fork, and exec would fail with ETXTBSY.
func install(t *testing.T, from, to string, flags ...string) {
	t.Helper()
	if out, err := exec.Command("install", append(flags, from, to)...).CombinedOutput(); err != nil {
		t.Fatalf("install: %v: %s", err, out)
	}
}

// publicDir returns a temporary directory that other users can reach, and whose path needs no quotes.
func publicDir(t *testing.T, mode os.FileMode) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "redfence-run-")
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	check(t, os.Chmod(dir, mode))
	return dir
}

// cases runs subtests concurrently. They mostly wait, so the limit of -parallel would be too low for them.
type cases struct {
	t     *testing.T
	slots chan struct{}
	group sync.WaitGroup
}

func newCases(t *testing.T, limit int) *cases { return &cases{t: t, slots: make(chan struct{}, limit)} }

// run starts a subtest once a slot is free. The subtest may free its slot before it ends.
func (c *cases) run(name string, test func(t *testing.T, freeSlot func())) {
	c.slots <- struct{}{}
	free := sync.OnceFunc(func() { <-c.slots })
	c.group.Go(func() {
		defer free()
		c.t.Run(name, func(t *testing.T) { test(t, free) })
	})
}

func (c *cases) wait() { c.group.Wait() }

func needRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		testenv.Missing(t, "root, to run jobs as another user")
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
