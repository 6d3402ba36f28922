package compat_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/tests/internal/process"
)

var (
	// locked is what a snippet prints while it holds the lock.
	locked = regexp.MustCompile(`(?m)^locked [1-9][0-9]*\b`)
	// placeOfNode is how a snippet for three nodes names one: node1:6379, ("node1", 26379).
	placeOfNode = regexp.MustCompile(`node([123])(\D+)2?6379`)
)

// runSnippets runs the programs for one address, unchanged except for the port and the path of the CA.
func runSnippets(t *testing.T, chain *toolchain, run runner) {
	for _, s := range chain.snippets {
		if s.Finds != "" {
			continue
		}
		t.Run(s.Title, func(t *testing.T) {
			n, local := s.startNode(t)
			s.runOn(t, chain, run, local.Replace)
			if n.Info("locks") != "0" {
				t.Errorf("%s left its lock behind", s.File)
			}
		})
	}
}

// startNode starts the snippet's node, and returns the replacements that point the snippet at it.
func (s *snippet) startNode(t *testing.T) (*process.Node, *strings.Replacer) {
	if s.Access == "" {
		n := process.Start(t, 1).Nodes[0]
		return n, strings.NewReplacer("6379", portOf(n.Client))
	}
	n, address, ca := startTLS(t)
	setUser(t, n, "team", (&library{Access: s.Access}).rules())
	// A program that doesn't log in can lock nothing. The test itself needs INFO.
	setUser(t, n, acl.Default, []any{"resetkeys", "resetchannels", "-@all", "+info"})
	pairs := []string{"6379", portOf(address), "ca.crt", ca}
	if filepath.Ext(s.File) == ".java" {
		pairs = append(pairs, "ca.p12", trustStore(t, ca))
	}
	return n, strings.NewReplacer(pairs...)
}

// runFindingSnippets runs the programs for a mode, as they are but for the places of the nodes.
func runFindingSnippets(t *testing.T, mode string, chains []preparedChain, addresses string) {
	nodes := strings.Split(addresses, ",")
	for _, chain := range chains {
		for _, s := range chain.snippets {
			if s.Finds != mode {
				continue
			}
			s.runOn(t, chain.toolchain, chain.run, func(text string) string {
				return placeOfNode.ReplaceAllStringFunc(text, func(place string) string {
					parts := placeOfNode.FindStringSubmatch(place)
					host, port, _ := strings.Cut(nodes[parts[1][0]-'1'], ":")
					return host + parts[2] + port
				})
			})
		}
	}
}

// runOn runs a copy of the snippet with other addresses.
func (s *snippet) runOn(t *testing.T, chain *toolchain, run runner, address func(text string) string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(chain.name, s.File))
	if err != nil {
		t.Fatal(err)
	}
	addressed := address(string(text))
	if addressed == string(text) {
		t.Fatalf("%s names no address", s.File)
	}
	file := filepath.Join(t.TempDir(), filepath.Base(s.File))
	if err := os.WriteFile(file, []byte(addressed), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := s.run(run, file).CombinedOutput(); err != nil || !locked.Match(out) {
		t.Errorf("%s: %v\n%s", s.File, err, out)
	}
}
