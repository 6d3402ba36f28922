package compat_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/client"
)

// The modes that only the failover table has.
const (
	byMasterReplica = "masterreplica" // Lettuce's MasterReplica over Sentinel
	native          = "native"        // Redfence's Go client
)

var modeTitles = map[string]string{bySentinels: "Sentinel", inCluster: "Cluster", byMasterReplica: "Sentinel, `MasterReplica`", native: "native"}

// goClient is Redfence's own client, which runs in the test's process.
var goClient = &library{Name: "Redfence Go client"}

// setup is a library in a mode.
type setup struct {
	library *library
	mode    string
	// tuning has the settings that the program applies when it is told "tuned", and why the defaults fail. It is "" if they don't.
	tuning string
}

// servers returns the kind of servers that the client needs: bySentinels or inCluster.
func (s setup) servers() string {
	if s.mode == bySentinels || s.mode == byMasterReplica {
		return bySentinels
	}
	return inCluster
}

// variant is a row of the failover table: a setup with the driver's default settings, or with tuned ones.
type variant struct {
	setup
	tuned bool
}

func (v variant) settings() string {
	if v.tuned {
		return "tuned"
	}
	return "default"
}

func (v variant) name() string { return v.library.Name + ", " + v.mode + ", " + v.settings() }

// variants returns the rows of the failover table.
func variants() (all []variant) {
	for _, s := range setups() {
		all = append(all, variant{s, false})
		if s.tuning != "" {
			all = append(all, variant{s, true})
		}
	}
	return all
}

func failoverLibraries() (all []*library) {
	for _, v := range variants() {
		if !slices.Contains(all, v.library) {
			all = append(all, v.library)
		}
	}
	return all
}

// contender is a variant whose program is installed.
type contender struct {
	variant
	program runner // nil for goClient
}

// prepareClients installs the programs of the variants that -only selects.
func prepareClients(t *testing.T) (clients []contender) {
	for _, chain := range append([]*toolchain{{libraries: []library{*goClient}}}, toolchains...) {
		selected := slices.DeleteFunc(variants(), func(v variant) bool {
			return !strings.Contains(chain.name+" "+v.name(), *only) ||
				!slices.ContainsFunc(chain.libraries, func(l library) bool { return l.Name == v.library.Name })
		})
		var program runner
		if len(selected) > 0 && chain.prepare != nil {
			var err error
			program, err = chain.prepare(t)
			if err != nil {
				notRun(t, chain, err)
				continue
			}
		}
		for _, v := range selected {
			clients = append(clients, contender{v, program})
		}
	}
	return clients
}

var (
	errEnded      = errors.New("the program has ended")
	errTooLate    = errors.New("no lock in time")
	errFromVictim = errors.New("a lock of the isolated master")

	lockNames = regexp.MustCompile(namePrefix + `\S+`)
)

// session is a running client.
type session interface {
	// ask sends the request "try" or "hold" of README.md. The channel yields nil if the client has the lock.
	ask(request, name string) <-chan error
	// end stops the client, and returns what it has logged. It may be called again.
	end() string
}

// start starts the client, which ends with the test at the latest.
func (c contender) start(t *testing.T, addresses []string) session {
	if c.library == goClient {
		return nativeSession{t, openGoClient(t, addresses), openGoClient(t, addresses)}
	}
	cmd := c.program(c.library.Name, "failover", c.mode, c.library.urls(strings.Join(addresses, ",")), c.settings())
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	s := programSession{cmd, input, bufio.NewScanner(output), &stderr}
	t.Cleanup(func() { s.end() })
	return s
}

// programSession is a client in the program of its language.
type programSession struct {
	cmd    *exec.Cmd
	input  io.Writer
	output *bufio.Scanner
	stderr *bytes.Buffer
}

func (s programSession) end() string {
	s.cmd.Process.Kill()
	s.cmd.Wait()
	return s.stderr.String()
}

func (s programSession) ask(request, name string) <-chan error {
	return inBackground(func() error {
		if _, err := fmt.Fprintln(s.input, request, name); err != nil || !s.output.Scan() {
			return errEnded
		}
		if line := s.output.Text(); line != "locked" {
			return errors.New(line)
		}
		return nil
	})
}

// nativeSession is Redfence's Go client.
type nativeSession struct {
	t               *testing.T
	trying, holding *client.Client
}

func openGoClient(t *testing.T, addresses []string) *client.Client {
	c, err := client.Open(client.Options{Addresses: addresses, Username: goClient.slug(), Password: goClient.password()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func (s nativeSession) end() string {
	s.trying.Close()
	s.holding.Close()
	return ""
}

func (s nativeSession) ask(request, name string) <-chan error {
	mutex := s.trying.Mutex(name, client.WithoutRenewal())
	if request == "hold" {
		mutex = s.holding.Mutex(name, client.WithTTL(heldLease))
	}
	return inBackground(func() error {
		ctx, cancel := context.WithTimeout(s.t.Context(), giveUpAfter)
		defer cancel()
		_, err := mutex.TryLock(ctx)
		return err
	})
}

func inBackground(f func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- f() }()
	return result
}
