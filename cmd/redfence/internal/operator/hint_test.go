package operator

import (
	"errors"
	"strings"
	"testing"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/server/secure"
)

// A hint reaches the same node as the command that prints it.
func TestCommandLine(t *testing.T) {
	t.Setenv(settings.VariableOf("cacert"), "ca.crt")
	o := Target{Addr: "tls://[::1]:6380", User: "ops", passwordFile: "my password", DB: 2, files: secure.Files{CA: "ca.crt"}}
	const flags = "--addr 'tls://[::1]:6380' --user ops --password-file 'my password' --db 2"
	for arg, want := range map[string]string{"a*": "redfence locks 'a*' " + flags, "-a": "redfence locks " + flags + " -- -a"} {
		if got := o.CommandLine("locks", arg); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestMissingNodesHint(t *testing.T) {
	for text, want := range map[string]bool{"CLUSTERDOWN no leader: not executed": true, "CLUSTERDOWN not executed: this node has diverged": false} {
		if err := new(Target).Explain(errors.New(text)); strings.Contains(err.Error(), "missing") != want {
			t.Errorf("got %q", err)
		}
	}
}
