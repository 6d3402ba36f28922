package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/server"
)

// TestSizeUnits checks that each size setting takes the units of IEC and Kubernetes.
func TestSizeUnits(t *testing.T) {
	for _, name := range []string{"maxmemory", "reply-memory", "snapshot-bytes"} {
		for size, want := range map[string]string{"1GiB": "1gb", "512Mi": "512mb"} {
			if got := output(t, "serve", "--print-config", "--"+name, size); !strings.Contains(got, name+": "+want+"\n") {
				t.Errorf("--%s %s:\n%s", name, size, got)
			}
		}
	}
	n := nodeFor(t)
	n.do(t, "acl setuser team MAXMEMORY=1.5Gi")
	if got := fmt.Sprint(n.do(t, "acl list")); !strings.Contains(got, "maxmemory=1536mb") {
		t.Errorf("ACL SETUSER: %s", got)
	}
	file := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(file, []byte("user team on maxmemory=64MiB\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if lines, err := server.ReadACLFile(file); err != nil || lines[0] != "team on maxmemory=64mb" {
		t.Errorf("ACL file: %q, %v", lines, err)
	}
}
