package replica

import (
	"os"
	"path/filepath"
	"testing"
)

// TestLastKnownUsers checks that a node knows the users of its last run before it applies its log, and repairs a damaged copy of them.
func TestLastKnownUsers(t *testing.T) { inVirtualTime(t, testLastKnownUsers) }

func testLastKnownUsers(t *testing.T) {
	cfg := testConfig(t, "n1", t.TempDir())
	run := func(command ...string) (knew bool) {
		n := start(t, cfg)
		ready(t, n)
		do(t, n, command...)
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		return n.formerUsers != nil && n.LastKnownUsers().Find("ops").String() == n.Users().Find("ops").String()
	}
	file := filepath.Join(cfg.Dir, usersFile)
	run("set", "a", "1")
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Errorf("a cluster without users has a copy: %v", err)
	}
	run("_acl", "setuser", "ops", "on", "nopass", "%RW~*", "~a*", "&[^\xff]*", "+@lock", "-shutdown", "(~b +get)")
	if !run("get", "a") {
		t.Error("the node doesn't know its users at the start")
	}
	if err := os.Truncate(file, 10); err != nil {
		t.Fatal(err)
	}
	if run("get", "a") || !run("get", "a") {
		t.Error("a damaged copy was used, or not written again")
	}
}
