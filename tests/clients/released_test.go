package clients_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

// supportedReleases are those whose client packages work with this version. The clients of 0.7.0 are the last ones for older runtimes.
var supportedReleases = []string{process.SeventhRelease, process.PreviousRelease}

// TestReleasedClients runs the clients of earlier releases on today's nodes, both directly and through today's proxy. They must report a
// held and a broken lock, and keep their locks and their waits when the leader is killed. It is not parallel, since its compilers would slow
// down the scenarios.
func TestReleasedClients(t *testing.T) {
	buildReleasedWorkers(t)
	s := newScene(t)
	leader := s.Leader()
	proxy := s.StartProxy(leader)
	var workers []*worker
	for _, commit := range supportedReleases {
		for _, client := range clients {
			direct := startReleasedWorker(t, commit, client, failoverModes(client)[0], s.addrsFrom(leader)...)
			proxied := startReleasedWorker(t, commit, client, single, proxy.Client)
			workers = append(workers, direct, proxied)
		}
	}
	for _, h := range s.holders(workers, longLease) {
		h.worker.hold("mutex", h.lock, longLease/2, 0).expect("held") // another TTL gives another lock object
		s.do("LOCK.BREAK", h.lock)
		h.tell("leave").expect("lost")
	}
	holders := s.holders(workers, failoverLease)
	waiters := s.waiters(workers, failoverLease, 0)
	leader.Kill()
	s.untilRenewed(holders)
	s.handOver(holders, waiters)
}

// buildReleasedWorkers compiles today's workers with the clients of supportedReleases. It skips the test without their commits.
func buildReleasedWorkers(t *testing.T) {
	drivers.Python(t) // the Makefile's rule needs the drivers
	build := exec.Command("make", "-C", testenv.Root(t), "-j2")
	for _, commit := range supportedReleases {
		testenv.Source(t, commit)
		build.Args = append(build.Args, filepath.Join("tmp/workers", commit, "worker"))
	}
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", build, err, out)
	}
}

// startReleasedWorker returns a worker with the client of a commit, once that has taken and released a lock.
func startReleasedWorker(t *testing.T, commit, client, mode string, addrs ...string) *worker {
	t.Helper()
	path := filepath.Join(releasedWorkers(t, commit), "client/python/src") + ":" + os.Getenv("PYTHONPATH")
	const script = `export PYTHONPATH="$0"; exec "$@"` // env takes a program with = in its path for a variable
	command := releasedProgram(t, program(t, client, workerArgument), client, commit)
	w := startProgram(t, slices.Concat([]string{"sh", "-c", script, strings.TrimSuffix(path, ":")}, command), client, mode, "", addrs...)
	w.name = commit + "/" + w.name
	w.mutex(longLease).granted(0).release()
	return w
}
