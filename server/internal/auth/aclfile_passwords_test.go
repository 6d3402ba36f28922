package auth

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
)

// TestACLFileRefusesAccidentalPasswords has the lines that a template writes if its variable is unset or not expanded.
func TestACLFileRefusesAccidentalPasswords(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.acl")
	for rule, want := range map[string]string{
		">":                        "is empty",
		"> hunter2":                "is empty",
		">hunter2 >":               "is empty",
		"#" + acl.HashPassword(""): "empty password",
		">${PASSWORD}":             "not expanded",
		">{{ password }}":          "not expanded",
		"><no value>":              "not expanded",
		">None":                    "no value",
		`>"hunter2"`:               "quotes",
		">hunter2\u00a0%R~*":       "no-break space",
	} {
		if err := os.WriteFile(path, []byte("user ops on >#k3$Vq >$k3#Vq\nuser default on "+rule+" ~* +@all\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := ReadACLFile(path)
		if err == nil {
			t.Errorf("%q is accepted", rule)
			continue
		}
		if got := err.Error(); !strings.HasPrefix(got, path+":2: ") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %s, want %q", rule, got, want)
		}
	}
}
