package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// The same node: as the default user, as one who may use lock commands on some keys, and over TLS.
const (
	anyUserName    = "redfence-default-user"
	restrictedName = "redfence-restricted-user"
	overTLSName    = "redfence-tls"
)

var accessNames = []string{anyUserName, restrictedName, overTLSName}

// measureAccess compares what permissions and TLS cost. Short runs take turns, each round in the reverse order of the one before.
func measureAccess(t *testing.T, r *report, size scale) {
	node, options := startForAccess(t)
	names := slices.Clone(accessNames)
	for round := range size.AccessRounds {
		for _, name := range names {
			s := system{name: name, open: func(workers int) (fleet, error) {
				return plainFleet{redis.NewClient(options[name](workers))}, nil
			}}
			measureProcessor(t, r, node.PID(), s, round, load{workers: accessWorkers, length: accessLength})
		}
		slices.Reverse(names)
	}
}

// measureProcessor runs a load on a system, with the processor time that a process takes for it, unless pid is 0.
func measureProcessor(t *testing.T, r *report, pid int, s system, round int, l load) {
	runs, used := len(r.Runs), 0.0
	if pid != 0 {
		used = processorSeconds(t, pid)
	}
	measureAll(t, r, []system{s}, round, l)
	if pid != 0 && len(r.Runs) > runs {
		x := &r.Runs[runs]
		x.Processor = (processorSeconds(t, pid) - used) * 1e6 / float64(max(1, x.Cycles))
	}
}

// startForAccess starts a node, and returns how each of accessNames connects to it with so many workers.
func startForAccess(t *testing.T) (*process.Node, map[string]func(workers int) *redis.Options) {
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("node", 24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	authority, err := os.ReadFile(ca.File)
	if err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	c := process.New(t, 1, "--tls-cert-file", files.Cert, "--tls-key-file", files.Key)
	n, address := c.Nodes[0], freeport.Addrs(t, 1)[0]
	n.Args = append(n.Args, "--listen", n.Client+",tls://"+address)
	n.Start()
	c.Ready()
	if err := n.Redis().Do(context.Background(), "ACL", "SETUSER", "team", "on", ">secret", "~bench:*", "+@lock").Err(); err != nil {
		t.Fatal(err)
	}
	return n, map[string]func(int) *redis.Options{
		anyUserName: func(workers int) *redis.Options { return redisOptions(n.Client, workers) },
		restrictedName: func(workers int) *redis.Options {
			o := redisOptions(n.Client, workers)
			o.Username, o.Password = "team", "secret"
			return o
		},
		overTLSName: func(workers int) *redis.Options {
			o := redisOptions(address, workers)
			o.TLSConfig = &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS12}
			return o
		},
	}
}

func (r *report) access(b *strings.Builder) {
	processor := func(x *run) float64 { return x.Processor }
	fmt.Fprintf(b, "\n## Permissions and TLS\n\nOne node, %d workers. The restricted user has the rules `~bench:* +@lock`. Ratios are taken within a round.\n\n", accessWorkers)
	b.WriteString("| | cycles/s | times the default user's | processor time of the node, µs a cycle | times the default user's |\n| --- | --- | --- | --- | --- |\n")
	for _, name := range accessNames {
		fmt.Fprintf(b, "| %s | %s | %s | %s | %s |\n", name, r.figure(name, accessWorkers, 0, (*run).perSecond).show("%.0f"),
			r.ratio(name, anyUserName, accessWorkers).show("%.3f"), r.figure(name, accessWorkers, 0, processor).show("%.1f"),
			r.times(name, anyUserName, accessWorkers, processor).show("%.3f"))
	}
}
