package settings

import (
	"fmt"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

// Variables that are not derived from the name of a flag of serve.
const (
	AddrVariable          = "REDFENCE_ADDR"
	PasswordVariable      = "REDFENCE_PASSWORD" // of clients, and of an operator's command
	ClusterSecretVariable = "REDFENCE_CLUSTER_SECRET"
	TokenVariable         = "REDFENCE_TOKEN" // set by redfence run
	LockVariable          = "REDFENCE_LOCK"  // likewise
	// HealthSocketVariable is set by the image: the Unix socket at which redfence health finds a proxy, whatever ports that has.
	HealthSocketVariable = "REDFENCE_HEALTH_SOCKET"

	// variablePrefix begins the names of all variables of this program.
	variablePrefix = "REDFENCE_"
)

// otherVariables are those that redfence run sets, and those of the image, deploy/compose.yaml and the Makefile.
var otherVariables = []string{TokenVariable, LockVariable, HealthSocketVariable, "REDFENCE_IMAGE", "REDFENCE_BIN"}

// UseVariables declares that a command reads the variable of each flag that it has so far, and the others that are named.
func UseVariables(cmd *cobra.Command, names ...string) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if isSetting(f) {
			names = append(names, VariableOf(f.Name))
			if isServe(cmd) {
				names = append(names, DefaultVariableOf(f.Name))
			}
		}
	})
	cmd.Annotations = map[string]string{variablePrefix: strings.Join(names, " ")}
}

// variablesOf returns the variables that UseVariables has declared.
func variablesOf(cmd *cobra.Command) []string { return strings.Fields(cmd.Annotations[variablePrefix]) }

// hasConfig reports whether a command has a configuration file: it is serve or proxy.
func hasConfig(cmd *cobra.Command) bool { return cmd.Flags().Lookup(ConfigFlag) != nil }

func isServe(cmd *cobra.Command) bool { return hasConfig(cmd) && cmd.Flags().Lookup("addr") == nil }

// CleanEnviron returns the environment without the variables of this program, for a child process that must not get the caller's settings.
func CleanEnviron() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, variablePrefix) })
}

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
	EachCommand(cmd.Root(), func(other *cobra.Command) { known = append(known, variablesOf(other)...) })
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
			warnings = append(warnings, fmt.Sprintf("the variable %s is ignored: --%s is only a flag", terminal.Safe(name), flag))
		case isServe(cmd) && counterpart(flag) != "" && synonyms[flag] == "":
			warnings = append(warnings, fmt.Sprintf("the variable %s is unknown and ignored: %s", terminal.Safe(name), counterpart(flag)))
		case near || isServe(cmd) && strings.HasPrefix(strings.ToUpper(name), variablePrefix):
			warnings = append(warnings, fmt.Sprintf("the variable %s is unknown and ignored: the nearest setting is %s", terminal.Safe(name), VariableOf(like)))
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
