// Command bench measures Redfence, Redis, Redlock and etcd in one run on this machine, and writes a report as JSON and as Markdown.
// It is a module of its own, so that etcd's client stays out of the product's graph. Run it by make bench, or in this directory:
//
//	go run . -part held -quick
//
// load.go has the workload, systems.go the measured systems, and report.go the results.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

var (
	outFlag   = flag.String("out", "../../tmp/bench", "directory for runs.json and report.md")
	quickFlag = flag.Bool("quick", false, "short runs, to see that all of it works")
	partFlag  = flag.String("part", "", "one part alone: cycles, handover, floor, tool, idle, lag, held, access, proxy, failover, hung, seats, one-grant, open-loop, overload or builds")
	oldFlag   = flag.String("old", "", "commit of an earlier build, for the parts builds, failover, hung, seats, open-loop and overload")
	etcdFlag  = flag.String("etcd", "etcd", "etcd's binary")
	redisFlag = flag.String("redis-server", "redis-server", "redis-server's binary")

	rttFlag    = flag.Duration("rtt", 0, "only this round trip between the hosts, for the parts open-loop and overload")
	roundsFlag = flag.Int("rounds", 0, "number of rounds of the part open-loop")
)

// parts are what a report is made of, in the order in which they are measured.
var parts = []struct {
	name    string
	measure func(*testing.T, *report, scale)
	write   func(*report, *strings.Builder)
}{
	{"cycles", measureCycles, (*report).cycles},
	{"handover", measureHandOvers, (*report).handedOver},
	{"floor", measureFloor, (*report).floors},
	{"tool", measureTool, (*report).tooled},
	{"idle", func(t *testing.T, r *report, _ scale) { measureIdle(t, r) }, (*report).idled},
	{"lag", measureLag, (*report).lag},
	{"held", measureHeld, (*report).held},
	{"access", measureAccess, (*report).access},
	{"proxy", measureProxy, (*report).proxy},
	{"builds", measureBuilds, (*report).builds},
	{"failover", measureFailovers, (*report).failovers},
	{"hung", measureHangs, (*report).hangs},
	{"seats", measureSeats, (*report).seats},
	{"one-grant", measureOneGrant, (*report).granted},
	{"open-loop", measureOpenLoop, (*report).openLoop},
	{"overload", measureOverload, (*report).overload},
}

// children are the servers that this binary runs in child processes, by the environment variable that has their argument.
var children = map[string]func(string) error{
	bareEnv: bareNode, bareLocksEnv: bareLocksNode, bareCopiesEnv: bareCopies, bareRedconEnv: bareRedcon, delayEnv: serveDelay,
}

func main() {
	log.SetOutput(os.Stderr) // a dependency of raft-wal redirects it
	log.SetFlags(0)
	for variable, serve := range children {
		if spec := os.Getenv(variable); spec != "" {
			if err := serve(spec); err != nil {
				log.Fatal(err)
			}
			return
		}
	}
	flag.Parse()
	if err := checkFlags(); err != nil {
		log.Fatal(err)
	}
	// The packages that start and stop servers are shared with the tests, and need a testing.T.
	testing.Init()
	if err := errors.Join(flag.Set("test.v", "true"), flag.Set("test.timeout", "90m")); err != nil {
		log.Fatal(err)
	}
	testing.Main(nil, []testing.InternalTest{{Name: "bench", F: measureParts}}, nil, nil)
}

func checkFlags() error {
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case *partFlag != "" && !slices.Contains(names, *partFlag):
		return fmt.Errorf("unknown part %q: the parts are %s", *partFlag, strings.Join(names, ", "))
	case *partFlag == "builds" && *oldFlag == "":
		return errors.New("the part builds needs an earlier build: add OLD=commit")
	}
	return nil
}

// measureParts measures all parts, or the one that -part names, and writes the report.
func measureParts(t *testing.T) {
	placeData(t)
	t.Cleanup(process.Cleanup)
	size := fullScale
	if *quickFlag {
		size = quickScale
	}
	r := &report{Began: time.Now(), Part: *partFlag, Scale: size, Machine: thisMachine(), NotRun: map[string]string{}}
	for _, p := range parts {
		if r.has(p.name) {
			p.measure(t, r, size)
		}
	}
	r.Ended, r.LoadAfter = time.Now(), loadAverage()
	if err := r.write(*outFlag); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(os.Stdout, "\n%s\nwritten to %s\n", r.markdown(), *outFlag)
	for _, m := range r.missing() {
		t.Error(m)
	}
}

// placeData puts every server's files beside the report. The system's temporary directory may be in memory, where fsync costs nothing.
func placeData(t *testing.T) {
	dir, err := filepath.Abs(filepath.Join(*outFlag, "data"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil { // an interrupted run leaves its data
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	t.Setenv("TMPDIR", dir)
}
