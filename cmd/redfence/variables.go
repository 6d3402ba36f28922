package main

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// variablePrefix begins the names of all variables of this program.
const variablePrefix = "REDFENCE_"

// variablesOf returns the variables that a command reads.
func variablesOf(cmd *cobra.Command) (names []string) {
	switch {
	case cmd.Flags().Lookup("addr") != nil:
		for _, flag := range operatorFlags {
			names = append(names, variableOf(flag))
		}
		return append(names, passwordVariable)
	case cmd.Name() == "serve":
		names = []string{passwordVariable, clusterSecretVariable}
	case !slices.Contains([]string{"health", "restore", "recover"}, cmd.Name()):
		return nil
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if isSetting(f) {
			names = append(names, variableOf(f.Name))
		}
	})
	return names
}

// otherVariables are those that redfence run sets, and those of deploy/compose.yaml and the Makefile.
var otherVariables = []string{tokenVariable, lockVariable, "REDFENCE_IMAGE", "REDFENCE_BIN"}

// ofKubernetes matches the entries of the environment that Kubernetes adds for a service named redfence or redfence-something.
// REDFENCE_HTTP_PORT=8080 is not one: theirs has a URL.
var ofKubernetes = regexp.MustCompile(`^REDFENCE_(PORT|SERVICE_|\w+_(SERVICE_(HOST|PORT)|PORT_\d+_(TCP|UDP|SCTP)|PORT=[a-z]+://))`)

// variableWarnings returns a warning for each variable that looks like one of this program, and that no command reads. The
// environment of a client is shared with the user's own programs, so only serve warns about a name that resembles none of its own.
// No warning has a value, which may be a password.
func variableWarnings(cmd *cobra.Command, environ []string) (warnings []string) {
	read, known := variablesOf(cmd), slices.Clone(otherVariables)
	if len(read) == 0 {
		return nil
	}
	eachCommand(cmd.Root(), func(other *cobra.Command) { known = append(known, variablesOf(other)...) })
	var flags []string
	for _, name := range read {
		flags = append(flags, flagOf(name))
	}
	for _, entry := range slices.Sorted(slices.Values(environ)) {
		name, _, _ := strings.Cut(entry, "=")
		flag := flagOf(name)
		if flag == "" || slices.Contains(known, name) || ofKubernetes.MatchString(entry) {
			continue
		}
		like, near := nearest(flag, flags)
		switch {
		case like != flag && cmd.Flags().Lookup(flag) != nil:
			warnings = append(warnings, fmt.Sprintf("the variable %s is ignored: --%s is only a flag", shown(name), flag))
		case near || cmd.Name() == "serve" && strings.HasPrefix(strings.ToUpper(name), variablePrefix):
			warnings = append(warnings, fmt.Sprintf("the variable %s is unknown and ignored: the nearest setting is %s", shown(name), variableOf(like)))
		}
	}
	return warnings
}

// flagOf returns the name of a variable as that of a flag, or "" if it doesn't begin with something like variablePrefix.
func flagOf(variable string) string {
	name := strings.ToLower(strings.ReplaceAll(bare(variable), "_", "-"))
	prefix, flag, _ := strings.Cut(strings.Replace(name, "red-fence", "redfence", 1), "-")
	if !strings.HasPrefix(prefix, "r") || distance(prefix, "redfence") > 1 {
		return ""
	}
	return flag
}

// synonyms has the names of settings for the words that Redis and other programs use.
var synonyms = map[string]string{
	"host": "addr", "url": "addr", "auth": "password", "requirepass": "password", "bind": "listen", "dir": "data-dir", "ca": "cacert",
	"secret": "cluster-secret", "peers": "cluster",
}

// nearest returns the one of names that is most like name, and whether it is so alike that it was probably meant.
func nearest(name string, names []string) (best string, near bool) {
	const typosMax = 2
	if slices.Contains(names, synonyms[name]) {
		return synonyms[name], true
	}
	least := math.Inf(1)
	for _, other := range names {
		d := float64(distance(name, other))
		if len(name) > 3 && (strings.HasPrefix(name, other) || strings.HasPrefix(other, name)) {
			d = min(d, 1+d/(d+1)) // between one typo and two
		}
		if d < least {
			best, least = other, d
		}
	}
	return best, least <= min(typosMax, float64(len(name))/2)
}

// distance returns how many bytes must be inserted, deleted, replaced or swapped with their neighbor to turn a into b.
func distance(a, b string) int {
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			switch {
			case i == 0 || j == 0:
				d[i][j] = i + j
			case a[i-1] == b[j-1]:
				d[i][j] = d[i-1][j-1]
			case i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]:
				d[i][j] = 1 + min(d[i-2][j-2], d[i-1][j], d[i][j-1])
			default:
				d[i][j] = 1 + min(d[i-1][j-1], d[i-1][j], d[i][j-1])
			}
		}
	}
	return d[len(a)][len(b)]
}
