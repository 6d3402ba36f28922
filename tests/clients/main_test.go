// Package clients_test runs one list of scenarios for the Go, Python, Node and Java clients, on
// three real nodes. It also runs the tests of the packages, which need a node.
package clients_test

import (
	"flag"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

var (
	slow       = flag.Bool("slow", false, "also run the scenarios that wait for long timeouts")
	oldRedisPy = flag.Bool("old-redis-py", false, "redis-py is older than 7.0, so the Python package refuses Cluster mode")
	full       = flag.Bool("full", false, "run TestLoad, TestWaits and TestHangs at their full sizes")
)

// These arguments make the test binary a program of the Go client.
const (
	workerArgument = "worker"
	loadArgument   = "load"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == workerArgument {
		workInGo()
		return
	}
	if len(os.Args) > 1 && os.Args[1] == loadArgument {
		if err := loadInGo(os.Args[2:]); err != nil {
			log.Fatal(err)
		}
		return
	}
	code := m.Run()
	process.Cleanup()
	os.Exit(code)
}

// TestPackages runs the tests that each package has in its own language. Their compilers and workers would slow down the scenarios.
func TestPackages(t *testing.T) {
	for dir, command := range map[string][]string{
		"python": {drivers.Python(t), "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider"},
		"java":   append([]string{"java"}, drivers.JUnit(t, ".*Test")...),
		"node":   {"sh", "-c", "exec node --test --test-reporter=spec --test-concurrency=2 test/*.test.js"},
	} {
		t.Run(dir, func(t *testing.T) {
			t.Parallel()
			cmd := exec.Command(command[0], command[1:]...)
			cmd.Dir, cmd.SysProcAttr = filepath.Join(testenv.Root(t), "client", dir), testenv.ChildAttr()
			cmd.Env = append(os.Environ(), "REDFENCE_ADDR="+process.Start(t, 1).Nodes[0].Client)
			out, err := cmd.CombinedOutput()
			t.Log(strings.TrimSpace(string(out)))
			if err != nil {
				t.Error(err)
			}
		})
	}
}
