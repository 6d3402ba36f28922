package settings

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

// NewRoot returns the command redfence. root_test.go sets it.
var NewRoot func() *cobra.Command

func warningsFor(t *testing.T, command string, environ ...string) string {
	t.Helper()
	cmd, _, err := NewRoot().Find(strings.Fields(command))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(variableWarnings(cmd, environ), "\n")
}

// TestMisspeltVariables misspells each variable of each command.
func TestMisspeltVariables(t *testing.T) {
	EachCommand(NewRoot(), func(cmd *cobra.Command) {
		for _, name := range variablesOf(cmd) {
			last := len(name) - 1
			for _, wrong := range []string{name + name[last:], name[:last-1] + name[last:] + name[last-1:last] + " ", strings.ToLower(name),
				"\ufeff" + name, strings.Replace(name, "FENCE", "FENSE", 1), strings.ReplaceAll(name, "_", "-")} {
				got := strings.Join(variableWarnings(cmd, []string{wrong + "=hunter2"}), "\n")
				if !strings.Contains(got, terminal.Safe(wrong)) || !strings.HasSuffix(got, " "+name) || strings.Contains(got, "hunter2") {
					t.Errorf("%s with %q: got %q", cmd.CommandPath(), wrong, got)
				}
			}
		}
	})
	for _, c := range []struct{ command, entry, want string }{
		{"serve", "REDFENCE_PASWORD=x", "is REDFENCE_PASSWORD"},
		{"serve", "REDFENCE_REQUIREPASS=x", "is REDFENCE_PASSWORD"},
		{"serve", "REDFENCE_NODE_ID_FILE=x", "is REDFENCE_NODE_ID"},
		{"serve", "REDFENCE_MAX_CLIENTS=x", "is REDFENCE_MAXCLIENTS"},
		{"serve", "REDFENCE_TLS_CERT=x", "is REDFENCE_TLS_CERT_FILE"},
		{"serve", "REDFENCE_HTTP_PORT=8080", "REDFENCE_HTTP_PORT is unknown"},
		{"serve", "REDFENCE_CONFIG=x", "--config is only a flag"},
		{"locks", "REDFENCE_DB=1", "--db is only a flag"},
		{"run", "REDFENCE_USERNAME=x", "is REDFENCE_USER"},
		{"cluster status", "REDFENCE_HOST=x", "is REDFENCE_ADDR"},
	} {
		if got := warningsFor(t, c.command, c.entry); !strings.Contains(got, c.want) {
			t.Errorf("%s with %s: got %q, want %q", c.command, c.entry, got, c.want)
		}
	}
}

// TestVariablesWithoutWarning has those of other commands, of Kubernetes and of other programs.
func TestVariablesWithoutWarning(t *testing.T) {
	environ := []string{"REDFENCE_TOKEN=1", "REDFENCE_LOCK=a", "REDIS_PASSWORD=a", "PASSWORD=a", "REDFENCE=a", "=", "REFERENCE_ADDR=a"}
	for _, service := range []string{"REDFENCE", "REDFENCE_NODES", "REDFENCE_CLUSTER", "REDFENCE_0", "REDFENCE_A_B"} {
		for _, rest := range []string{"SERVICE_HOST=a", "SERVICE_PORT=1", "SERVICE_PORT_SEAT_1=1", "PORT=tcp://a:1", "PORT_6379_TCP=tcp://a:1",
			"PORT_6379_TCP_PROTO=tcp", "PORT_6379_TCP_PORT=1", "PORT_53_UDP_ADDR=a"} {
			environ = append(environ, service+"_"+rest)
		}
	}
	root := NewRoot()
	EachCommand(root, func(cmd *cobra.Command) {
		for _, name := range variablesOf(cmd) {
			environ = append(environ, name+"=a")
		}
	})
	EachCommand(root, func(cmd *cobra.Command) {
		if got := variableWarnings(cmd, environ); len(got) > 0 {
			t.Errorf("%s: %q", cmd.CommandPath(), got)
		}
	})
	if got := warningsFor(t, "run", "REDFENCE_VERSION=1"); got != "" {
		t.Errorf("a variable of the user's own script: %s", got)
	}
}
