package settings

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/node"
)

// parse loads a configuration as serve does, from arguments, variables and a file's text.
func parse(t *testing.T, args []string, env map[string]string, file string) (*Serve, *pflag.FlagSet, error) {
	t.Helper()
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	c := NewServe(fs)
	if err := fs.Parse(args); err != nil {
		return c, fs, err
	}
	name := ""
	if file != "" {
		name = filepath.Join(t.TempDir(), "redfence.yaml")
		if err := os.WriteFile(name, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	lookup := func(key string) (string, bool) { v, ok := env[key]; return v, ok }
	if err := Load(fs, name, lookup); err != nil {
		return c, fs, err
	}
	return c, fs, c.Validate()
}

// TestDefaultsServe: no flags at all is a cluster of one node.
func TestDefaultsServe(t *testing.T) {
	if _, _, err := parse(t, nil, nil, ""); err != nil {
		t.Fatal(err)
	}
}

// TestLayers: a flag goes over the environment, that over the file, that over the default.
func TestLayers(t *testing.T) {
	file := "node-id: from-file\nmaxclients: 7\nlisten: [127.0.0.1:1, '[::1]:1']\n"
	env := map[string]string{"REDFENCE_NODE_ID": "from-env", "REDFENCE_SNAPSHOT_BYTES": "2mb", "REDFENCE_UNRELATED": "x"}
	c, _, err := parse(t, []string{"--node-id", "from-flag"}, env, file)
	if err != nil {
		t.Fatal(err)
	}
	if c.NodeID != "from-flag" || c.SnapshotBytes != 2<<20 || c.MaxClients != 7 || address.List(c.Listen) != "127.0.0.1:1,[::1]:1" {
		t.Errorf("got %+v", c)
	}
	c, _, err = parse(t, nil, env, file)
	if err != nil || c.NodeID != "from-env" {
		t.Errorf("environment over file: got %q, %v", c.NodeID, err)
	}
}

// badSettings has values that each flag refuses.
var badSettings = map[string][]string{
	"node-id":                 {"", "a b", strings.Repeat("x", 65)},
	"data-dir":                {""},
	"listen":                  {"tls://127.0.0.1", "6379", "127.0.0.1:x", "127.0.0.1:70000", "none"},
	"seats":                   {"127.0.0.1", "127.0.0.1:6379", strings.Repeat("127.0.0.1:0,", 15) + "127.0.0.1:0"},
	"raft-listen":             {"", "7379", ":7379", "0.0.0.0:7379", "127.0.0.1:6379"},
	"raft-advertise":          {"host", "0.0.0.0:1"},
	"advertise":               {"host", "0.0.0.0:6379", "host:0"},
	"sentinel-listen":         {"26379", "127.0.0.1:6379"},
	"sentinel-advertise":      {"host", "host:26379"},
	"seats-advertise":         {"host", "host:6381"},
	"http-advertise":          {"host", ":8379", "a:1,b:1"},
	"metrics-prefixes":        {"job:*", "\xff", strings.Repeat("a,", 101)},
	"standby-prefixes":        {"*"},
	"sentinel-name":           {"a b", strings.Repeat("x", 257)},
	"http-listen":             {"8379", "127.0.0.1:7379"},
	"cluster":                 {"n1", "n1=host", "n2=127.0.0.1:1", "n1=127.0.0.1:1,n1=127.0.0.1:2", "n1=127.0.0.1:1,n2=127.0.0.1:1", "n1=127.0.0.1:0", "n1=:1"},
	"entries-in-flight":       {"-1", "65", "many"},
	"leader-priority":         {"-1", "101", "high", "1.5", "n1=", "=1", "n1=1,2", "n2=101", "n1=1,n1=2"},
	"redis-mode":              {"", "sentinel"},
	"log-store":               {"", "memory"},
	"snapshot-bytes":          {"-1", "64 apples", "1", "99999999999gb"},
	"no-leader-wait":          {"3", "-1s", "0", "2m"},
	"heartbeat":               {"1ms", "2m", "200"},
	"join":                    {"127.0.0.1:7379"},
	"maxclients":              {"0", "-1", "many", "1000001"},
	"timeout":                 {"-1s", "10ms", "300"},
	"token-floor":             {"-1", "many", "4503599627370497"},
	"maxmemory":               {"1kb", "-5", "lots"},
	"reply-memory":            {"0", "1mb", "-5", "lots"},
	"hash-check-interval":     {"0", "-1s", "99ms", "60"},
	"script-budget":           {"0", "999999", "50000001", "-5", "lots"},
	"notify-keyspace-events":  {"Ky"},
	"auto-init":               {"maybe"},
	"tls-names":               {"a b", "host:6379", "without-a-tls-port"},
	"pprof":                   {"maybe"},
	"tls-cert-file":           {"in-vain.crt"},
	"tls-key-file":            {"in-vain.key"},
	"tls-client-ca-file":      {"in-vain.crt"},
	"acl-replace":             {"maybe", "true"},
	"tls-certificate-users":   {"maybe", "true"},
	"raft-tls-cert-file":      {"alone.crt"},
	"raft-tls-key-file":       {"alone.key"},
	"raft-tls-ca-file":        {"alone.crt"},
	"raft-tls-optional":       {"maybe", "true"},
	"cluster-secret-optional": {"maybe"},
	"insecure":                {"maybe"},
	"log-format":              {"xml"},
	"log-level":               {"trace"},
}

// TestBadSettings: each setting has a value that is refused, with a text that
// names it.
func TestBadSettings(t *testing.T) {
	good := map[string]bool{"unix-socket": true, "password-file": true, "cluster-secret-file": true, "acl-file": true, "audit-log": true} // any path may be meant
	serveFlags().VisitAll(func(f *pflag.Flag) {
		if f.Usage == "" {
			t.Errorf("--%s has no text", f.Name)
		}
		if len(badSettings[f.Name]) == 0 && !good[f.Name] {
			t.Errorf("--%s has no bad value in this test", f.Name)
		}
	})
	for name, values := range badSettings {
		for _, value := range values {
			if _, _, err := parse(t, []string{"--" + name + "=" + value}, nil, ""); err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("--%s=%s: got error %v, want one that names it", name, value, err)
			}
			if value == "" {
				continue
			}
			if _, _, err := parse(t, nil, map[string]string{VariableOf(name): value}, ""); err == nil {
				t.Errorf("%s=%s is taken", VariableOf(name), value)
			}
		}
	}
}

// TestWordsAsPeopleWriteThem: the letter case of a fixed word doesn't matter, and a yes is a yes.
func TestWordsAsPeopleWriteThem(t *testing.T) {
	c, _, err := parse(t, nil, map[string]string{"REDFENCE_LOG_STORE": "Bolt"}, "Log-Level: INFO\nlog-format: Json\nseats: None\npprof: Yes\nmaxmemory: 1GB\n")
	if err != nil {
		t.Fatal(err)
	}
	if c.LogLevel != "info" || c.LogFormat != "json" || c.LogStore != "bolt" || len(c.Seats) != 0 || !c.Pprof || c.MaxMemory != 1<<30 {
		t.Errorf("got %+v", c)
	}
	if _, _, err := parse(t, nil, nil, "Log-Level: info\nlog-level: warn\n"); err == nil || !strings.Contains(err.Error(), "twice") {
		t.Errorf("two levels: %v", err)
	}
}

// TestOneDocument: what stands behind a line of dashes would not be in force.
func TestOneDocument(t *testing.T) {
	if c, _, err := parse(t, nil, nil, "---\nmaxclients: 7\n---\n"); err != nil || c.MaxClients != 7 {
		t.Errorf("one document: %d, %v", c.MaxClients, err)
	}
	if _, _, err := parse(t, nil, nil, "maxclients: 7\n---\nmaxclients: 8\n"); err == nil || !strings.Contains(err.Error(), "one YAML document") {
		t.Errorf("two documents: %v", err)
	}
}

// TestUnknownKeys: a misspelt key must not be taken for one that is in force.
func TestUnknownKeys(t *testing.T) {
	for _, file := range []string{"nodeid: n1", "config: x", "listen: {a: b}", "node-id: [a]", "maxclients: [7]", "maxmemory: []", "listen: [[a]]", "node-id: n1\nnode-id: n2", "- a", "print-config: true"} {
		if _, _, err := parse(t, nil, nil, file); err == nil {
			t.Errorf("file %q is taken", file)
		}
	}
}

// TestPrintedConfigIsRead: what --print-config writes, --config reads to the same.
func TestPrintedConfigIsRead(t *testing.T) {
	args := []string{"--node-id=n2", "--cluster=n1=10.0.0.1:7379,n2=10.0.0.2:7379", "--maxmemory=1gb", "--seats=none", "--timeout=5m", "--log-level=warn"}
	want, fs, err := parse(t, args, nil, "")
	if err != nil {
		t.Fatal(err)
	}
	var out, again bytes.Buffer
	if err := Print(fs, &out); err != nil {
		t.Fatal(err)
	}
	got, fs, err := parse(t, nil, nil, out.String())
	if err != nil {
		t.Fatalf("%v in\n%s", err, out.String())
	}
	if err := Print(fs, &again); err != nil || out.String() != again.String() {
		t.Errorf("printed %s\nthen %s (%v)", out.String(), again.String(), err)
	}
	if got.MaxMemory != want.MaxMemory || got.Timeout != want.Timeout || len(got.Seats) != 0 {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestPassword: from the environment or a file, never both, never empty.
func TestPassword(t *testing.T) {
	env := func(value string, set bool) func(string) (string, bool) {
		return func(string) (string, bool) { return value, set }
	}
	file := filepath.Join(t.TempDir(), "password")
	for _, text := range []string{"secret\r\n\r\n# a comment\n", "\ufeffsecret"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if p, err := (&Serve{PasswordFile: file}).readPassword(env("", false)); p != "secret" || err != nil {
			t.Errorf("a file of %q: %q, %v", text, p, err)
		}
	}
	if p, err := new(Serve).readPassword(env("other", true)); p != "other" || err != nil {
		t.Errorf("environment: %q, %v", p, err)
	}
	if _, err := (&Serve{PasswordFile: file}).readPassword(env("other", true)); err == nil {
		t.Error("two passwords are taken")
	}
	if _, err := new(Serve).readPassword(env("", true)); err == nil {
		t.Error("an empty password is taken")
	}
	if err := os.WriteFile(file, []byte("s\x00e\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	if p, err := (&Serve{PasswordFile: file}).readPassword(env("", false)); err == nil || !strings.Contains(err.Error(), "is UTF-16") {
		t.Errorf("a file in UTF-16: %q, %v", p, err)
	}
	if _, err := (&Serve{PasswordFile: file + ".missing"}).readPassword(env("", false)); err == nil {
		t.Error("a missing file is taken")
	}
}

// TestClusterSecret: from the environment or a file as people save it, long enough, with room for the next one.
func TestClusterSecret(t *testing.T) {
	const one, two = "0123456789abcdef", "fedcba9876543210"
	file := filepath.Join(t.TempDir(), "secret")
	for _, c := range []struct {
		file, env string
		want      []string
		err       string
	}{
		{one, "", []string{one}, ""},
		{"\ufeff" + one + " \r\n\r\n\r\n", "", []string{one}, ""},
		{one + "\n" + two + "\n", "", []string{one, two}, ""},
		{"\xff\xfe" + strings.Join(strings.Split(one+"\r\n", ""), "\x00") + "\x00", "", nil, "is UTF-16 or binary: save it as UTF-8"},
		{"", one, []string{one}, ""},
		{"", "", nil, ""},
		{one, two, nil, "both --cluster-secret-file and REDFENCE_CLUSTER_SECRET are set"},
		{"\n \n", "", nil, "there is no secret: generate one with openssl rand -hex 32"},
		{"", "secret", nil, "REDFENCE_CLUSTER_SECRET: line 1: the cluster secret has 6 characters, expected at least 16: generate one with openssl rand -hex 32"},
		{one + "\nshort", "", nil, "line 2: the cluster secret has 5 characters"},
		{one + "\n" + two + "\n" + one, "", nil, "line 3: expected at most two"},
	} {
		var settings Serve
		if c.file != "" {
			settings.ClusterSecretFile = file
			if os.WriteFile(file, []byte(c.file), 0o600) != nil {
				t.Fatal("no file")
			}
		}
		got, err := settings.readClusterSecrets(func(string) (string, bool) { return c.env, c.env != "" })
		if !slices.Equal(got, c.want) || (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("file %q, environment %q: got %q, %v", c.file, c.env, got, err)
		}
	}
	if _, err := (&Serve{Config: node.Config{ClusterSecretOptional: true}}).readClusterSecrets(func(string) (string, bool) { return "", false }); err == nil {
		t.Error("an optional secret needs none")
	}
}
