package compat_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// cases are what every library must pass, in the order in which the programs run them.
var cases = []string{"acquire", "contended", "extend", "release", "foreign", "expiry", tokenCase, "wait"}

// library is a lock library on a driver, and what its users need to know. Variants share a row of the matrix: see sharedRows.
type library struct {
	// Name is how the program is asked for it, and unique: "redlock 5", "redsync/redigo".
	Name string
	// Language is the section of the matrix: one of languages.
	Language string
	// None has a sentence for each case that the library doesn't support. The matrix prints that of "foreign".
	None map[string]string
	// Masters says that the library takes several masters, so that it also runs on
	// seats. One that takes only several sets Several.
	Masters bool
	// AllMasters says that of three it needs all, or takes an error of one for a
	// failure, so that it isn't run where a master is dead.
	AllMasters bool
	// Finds has the modes in which its driver finds a node by itself.
	Finds []string
	// Spoken says that the library doesn't run: a program of ours replays its calls.
	Spoken bool
	// TokenCode is the id of the marked code in its program that reads the holder's fencing token.
	TokenCode string
	// Token has sentences about that code, or is "".
	Token string
	// NoToken says why no code can safely read the holder's token. It excludes TokenCode.
	NoToken string
	// NoTokenOnSeats says why TokenCode gives no token on seats, or is "".
	NoTokenOnSeats string
	// Access has the patterns of keys and channels that a user needs to lock names that begin with "team:", and the commands beside those
	// of @lock, as rules of ACL SETUSER; "" for ~team:*.
	Access string
	// NoUser says that the driver sends a password alone, which makes it the default user.
	NoUser bool
	// NoLogin says that a replayed library makes its own connections and sends no password.
	NoLogin bool
	// NoTLS says why the driver can't speak TLS, or "". Then the restricted user connects without.
	NoTLS string
	// Quirks has the settings that it needs through a proxy, and what endangers its locks, or is "".
	Quirks string
}

// toolchain is a language's program and the libraries in it.
type toolchain struct {
	// name is its folder here, and in compatDir, where it installs.
	name      string
	libraries []library
	// prepare installs and builds what the program needs, and returns how to run
	// it, or why the machine can't.
	prepare func(t *testing.T) (runner, error)
	// snippets are the programs that the matrix lists and docs/clients.md quotes. Each is run.
	snippets []snippet
}

// runner makes the command that runs a program with the arguments.
type runner func(args ...string) *exec.Cmd

// snippet is a short program in the language, to copy: it locks "report" on
// 127.0.0.1:6379, or on node1, node2 and node3, prints "locked" and the fencing token, and releases.
type snippet struct {
	Title string // "redsync on go-redis"
	Finds string // the mode in which it finds one of three nodes by itself, or ""
	File  string // in the toolchain's folder
	// Access has the ACL patterns of the user "team" if the program logs in over TLS and locks "team:report". Otherwise it is "".
	Access string
	// run runs a copy of the file, in which the address is that of the server under test.
	run func(r runner, file string) *exec.Cmd
}

// toolchains lists the programs of all languages.
var toolchains = []*toolchain{golang, java, rust, python, php, ruby, perl, languageC, node}

// languages has the sections of the matrix, the most used first.
var languages = []string{"Java", "Python", "Node", "Go", ".NET", "PHP", "Ruby", "Rust", "C++", "C", "Perl", "Deno"}

// rank returns the position of the library's language in languages, or -1 for Redfence's own client.
func (l *library) rank() int { return slices.Index(languages, l.Language) }

// none is the case's result in the program's output if the library has nothing for it.
const none = "none"

// runsIn says whether the library can be run in a topology.
func (l *library) runsIn(top topology) bool {
	if top.finds != "" {
		return slices.Contains(l.Finds, top.finds)
	}
	return (!top.masters || l.Masters) && (!top.dead || !l.AllMasters)
}

// slug is the library's name without what means something in a URL, a list or a key.
func (l *library) slug() string {
	return strings.NewReplacer("/", ".", " ", ".", "@", "", ",", "", ":", "").Replace(l.Name)
}

// expects returns the result that a case must have in a topology.
func (l *library) expects(c string, top topology) string {
	if l.None[c] != "" || c == tokenCase && (l.NoToken != "" || top.masters && l.NoTokenOnSeats != "") {
		return none
	}
	return "ok"
}

// TestLibraryList: names are unique, and reasons belong to cases.
func TestLibraryList(t *testing.T) {
	seen := map[string]bool{}
	for _, chain := range toolchains {
		for _, l := range chain.libraries {
			if seen[l.Name] {
				t.Errorf("%s is listed twice", l.Name)
			}
			seen[l.Name] = true
			for c := range l.None {
				if !slices.Contains(cases, c) || c == tokenCase {
					t.Errorf("%s: None can't have the case %q", l.Name, c)
				}
			}
			if !slices.Contains(languages, l.Language) {
				t.Errorf("%s: add %q to languages", l.Name, l.Language)
			}
		}
	}
}
