// Package compat_test runs real lock libraries, unmodified, against real
// Redfence processes: each in a program of its own language, one line a case.
// README.md says what a program is and what each case asks.
package compat_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

var (
	only   = flag.String("only", "", "run the libraries whose name or folder has this in it")
	where  = flag.String("topology", mainTopologies, "run the topologies whose name has one of these strings, separated by |; empty for all")
	record = flag.Bool("record", false, "write results.json from what ran")
)

// namePrefix begins the names of all locks, so that a user can be restricted to them.
const namePrefix = "team:"

// programLimit bounds one run of a program: a library that waits for ever fails.
const programLimit = 3 * time.Minute

func TestMain(m *testing.M) {
	flag.Parse()
	code := m.Run()
	process.Cleanup()
	os.Exit(code)
}

// TestLibraries runs every library in those of the topologies of -topology that fit it.
func TestLibraries(t *testing.T) {
	checkSelection(t)
	ran := newResults()
	t.Run("run", func(t *testing.T) { runAll(t, ran) })
	passed := 0
	for name := range ran.Libraries {
		passed += ran.passed(name)
	}
	fmt.Printf("%d rows, %d results\n", len(ran.Libraries), passed)
	switch {
	case *record && !t.Failed():
		ran.write(t)
	case !*record:
		ran.compare(t)
	}
}

// checkSelection fails the test if a part of -topology selects no row, together with -only.
func checkSelection(t *testing.T) {
	for part := range strings.SplitSeq(*where, "|") {
		rows := 0
		for _, top := range topologies {
			for _, chain := range toolchains {
				if top.matches(part) {
					rows += len(chain.selected(top))
				}
			}
		}
		if rows == 0 {
			t.Fatalf("no library with %q in its name runs in a topology with %q in its name", *only, part)
		}
	}
}

// prepareAll returns the toolchains that -only selects and that this machine can run.
func prepareAll(t *testing.T) (chains []preparedChain) {
	for _, chain := range toolchains {
		if !wanted(chain) {
			continue
		}
		if run, err := chain.prepare(t); err != nil {
			notRun(t, chain, err)
		} else {
			chains = append(chains, preparedChain{chain, run})
		}
	}
	return chains
}

func runAll(t *testing.T, ran *results) {
	chains := prepareAll(t)
	for _, chain := range chains {
		t.Run("snippets of "+chain.name, func(t *testing.T) {
			t.Parallel()
			runSnippets(t, chain.toolchain, chain.run)
		})
	}
	for _, top := range topologies {
		if !top.wanted() {
			continue
		}
		t.Run(top.name, func(t *testing.T) {
			if top.finds != "" {
				runFinders(t, top, chains, ran)
				return
			}
			addresses := top.start(t)
			// Within a topology the libraries of all languages run side by side, each
			// under a prefix of its own.
			t.Run("libraries", func(t *testing.T) {
				for _, chain := range chains {
					for _, l := range chain.selected(top) {
						t.Run(l.Name, func(t *testing.T) {
							t.Parallel()
							runProgram(t, l, top, addresses, chain.run, ran)
						})
					}
				}
			})
		})
	}
}

// preparedChain is a toolchain whose program can be run.
type preparedChain struct {
	*toolchain
	run runner
}

// mustPrepare returns how to run the program, or ends the test if the machine can't.
func (c *toolchain) mustPrepare(t *testing.T) runner {
	run, err := c.prepare(t)
	if err != nil {
		testenv.Missing(t, err.Error())
	}
	return run
}

// selected returns the libraries that are to be run in a topology.
func (c *toolchain) selected(top topology) (out []*library) {
	for i := range c.libraries {
		if l := &c.libraries[i]; strings.Contains(c.name+" "+l.Name, *only) && l.runsIn(top) && !top.skips(l) {
			out = append(out, l)
		}
	}
	return out
}

func wanted(chain *toolchain) bool {
	return strings.Contains(chain.name, *only) || slices.ContainsFunc(chain.libraries, func(l library) bool {
		return strings.Contains(chain.name+" "+l.Name, *only)
	})
}

// notRun reports that a language's libraries can't run on this machine. A record must be complete, so that fails.
func notRun(t *testing.T, chain *toolchain, err error) {
	t.Run(chain.name, func(t *testing.T) {
		if *record {
			t.Fatal(err)
		}
		testenv.Missing(t, err.Error())
	})
}

// runProgram runs a library's program and holds it to every case.
func runProgram(t *testing.T, l *library, top topology, addresses string, run runner, ran *results) {
	o := newObserver(t, top, addresses)
	if top.restricted {
		addresses = l.logIn(t, addresses)
	}
	if top.restricted && l.NoTLS != "" {
		fmt.Printf("%-34s %-22s without TLS: %s\n", l.Name, top.name, l.NoTLS)
	}
	cmd := run(l.Name, addresses, namePrefix+l.slug())
	ctx, cancel := context.WithTimeout(context.Background(), programLimit)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := runWithin(ctx, cmd)
	r := report{t: t, library: l, top: top, ran: ran}
	for line := range strings.Lines(stdout.String()) {
		r.add(line)
	}
	r.end(err, stderr.String())
	if err == nil {
		o.check(&r)
	}
}

// runWithin runs a command that is killed when ctx ends.
func runWithin(ctx context.Context, cmd *exec.Cmd) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { cmd.Process.Kill() })
	defer stop()
	return cmd.Wait()
}
