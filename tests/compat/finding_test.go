package compat_test

import (
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// The modes in which a client is told all nodes and finds one by itself, as the programs know them.
const (
	bySentinels = "sentinel"
	inCluster   = "cluster"
	ofEndpoints = "endpoints" // any of several addresses
)

var sentinelOrCluster = []string{bySentinels, inCluster}

// atOnce is how many programs run their cases side by side.
const atOnce = 2

// runFinders runs the cases of the libraries in a mode, each as a user with the category @lock alone.
func runFinders(t *testing.T, top topology, chains []preparedChain, ran *results) {
	c, addresses := startToBeFound(t, top.finds)
	runFindingSnippets(t, top.finds, chains, addresses)
	defineFinders(t, c.Nodes[0])
	var all sync.WaitGroup
	slots := make(chan struct{}, atOnce)
	for _, chain := range chains {
		for _, l := range chain.selected(top) {
			slots <- struct{}{}
			all.Go(func() {
				defer func() { <-slots }()
				runProgram(t, l, top, l.urls(c.Nodes[0].Client), func(args ...string) *exec.Cmd {
					return chain.run(append(args, top.finds, l.urls(addresses))...)
				}, ran)
			})
		}
	}
	all.Wait()
}

// startToBeFound starts three nodes, and returns the addresses that clients are told in a mode.
func startToBeFound(t *testing.T, mode string) (c *process.Cluster, addresses string) {
	c = process.New(t, 3)
	var told []string
	for _, n := range c.Nodes {
		at := n.Client
		if mode == bySentinels {
			at = freeport.Addrs(t, 1)[0]
			n.Args = append(n.Args, "--sentinel-listen", at)
		}
		told = append(told, at)
		n.Start()
	}
	c.Ready()
	return c, strings.Join(told, ",")
}

// defineFinders gives each library that finds a node by itself a user of its own.
func defineFinders(t *testing.T, n *process.Node) {
	for _, chain := range toolchains {
		for i := range chain.libraries {
			if l := &chain.libraries[i]; len(l.Finds) > 0 {
				setUser(t, n, l.slug(), append([]any{"reset"}, l.rules()...))
			}
		}
	}
	defineObserver(t, n)
	// A driver that doesn't log in can lock nothing.
	setUser(t, n, acl.Default, []any{"resetkeys", "-@all"})
}

// urls returns the URLs of addresses, with the library's user and password.
func (l *library) urls(addresses string) string {
	login := url.UserPassword(l.slug(), l.password())
	return "redis://" + login.String() + "@" + strings.ReplaceAll(addresses, ",", ",redis://"+login.String()+"@")
}
