package recipes_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// docs/security.md has commands for a shell. Behind some is a comment with their output, in which "..." stands for any text.

// section returns the text below a heading of that page, up to the next heading.
func section(t *testing.T, heading string) string {
	t.Helper()
	_, text, ok := strings.Cut(readPage(t, "docs/security.md"), "## "+heading+"\n")
	if !ok {
		t.Fatalf("the page has no heading %q", heading)
	}
	text, _, _ = strings.Cut(text, "\n##")
	return text
}

// commands returns the code for a shell in a text.
func commands(text string) string {
	var b strings.Builder
	for _, m := range block.FindAllStringSubmatch(text, -1) {
		if m[1] == "sh" {
			b.WriteString(m[2])
		}
	}
	return b.String()
}

var withOutput = regexp.MustCompile(`(?m)^(\w.*[^ {]) +# (.+)$`)

// checked returns a script that fails if a command doesn't print what its comment says.
func checked(script string) string {
	return withOutput.ReplaceAllStringFunc(script, func(line string) string {
		m := withOutput.FindStringSubmatch(line)
		pattern := "*"
		for _, part := range strings.Split(m[2], "...") {
			pattern += quoted(strings.TrimSpace(part)) + "*"
		}
		return fmt.Sprintf("said=$( { %s; } 2>&1 ) || true\ncase \"$said\" in %s) ;; *) echo %s: \"$said\"; failed=1;; esac", m[1], pattern, quoted(line))
	})
}

func quoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// shell runs a script in dir, in which redfence is the binary under test and redis-cli shows what it does on a terminal.
func shell(t *testing.T, dir, addr, script string) {
	t.Helper()
	cli := testenv.Program(t, "redis-cli")
	bin := t.TempDir()
	if err := os.Symlink(process.Binary(t), filepath.Join(bin, "redfence")); err != nil {
		t.Fatal(err)
	}
	_, port, _ := strings.Cut(addr, ":")
	files := map[string]string{
		"redis-cli": fmt.Sprintf("#!/bin/sh\nexec %s --no-raw -p %s \"$@\"\n", cli, port),
		"script":    "PATH=" + bin + ":$PATH\n" + checked(script) + "\n[ -z \"${failed-}\" ] && echo all well\n",
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(bin, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	run(t, addr, dir, "timeout", "120", "bash", filepath.Join(bin, "script"))
}

var examplePort = regexp.MustCompile(`\b[678][3-7]79\b`)

// setup returns a script that runs the commands of a section, and adds its settings to redfence.yaml. Each node runs in its own directory.
func setup(t *testing.T, heading string) string {
	t.Helper()
	text := section(t, heading)
	script := commands(text)
	paths := strings.NewReplacer("/etc/redfence/node.", "node.", "/etc/redfence/", "../")
	for _, m := range block.FindAllStringSubmatch(text, -1) {
		if m[1] == "yaml" {
			script += "cat >> redfence.yaml <<'END'\n" + paths.Replace(m[2]) + "END\n"
		}
	}
	return script
}

// TestSecureCluster runs three nodes with the certificates and settings of docs/security.md on free ports, and rotates their CA.
func TestSecureCluster(t *testing.T) {
	testenv.Program(t, "openssl")
	check, err := os.ReadFile("testdata/security.sh.txt")
	if err != nil {
		t.Fatal(err)
	}
	ports := map[string]string{}
	script := strings.NewReplacer(
		"# OWN CA\n", setup(t, "Your own CA"), "# CLIENT CERTIFICATES\n", setup(t, "Client certificates"),
	).Replace(string(check))
	script = examplePort.ReplaceAllStringFunc(script, func(port string) string {
		if ports[port] == "" {
			_, ports[port], _ = strings.Cut(freeport.Addrs(t, 1)[0], ":")
		}
		return ports[port]
	})
	dir := t.TempDir()
	shell(t, dir, "127.0.0.1:"+ports["6379"], script)
	log, err := os.ReadFile(filepath.Join(dir, "n1", "audit.log.1"))
	if err != nil {
		t.Fatal(err)
	}
	if example := event(t, block.FindStringSubmatch(section(t, "Audit log"))[2]); !strings.Contains(fmt.Sprint(events(t, string(log))), example) {
		t.Errorf("the audit log has no line like %s:\n%s", example, log)
	}
}

// event returns a line of the audit log without time and port.
func event(t *testing.T, line string) string {
	t.Helper()
	fields := map[string]any{}
	if err := json.Unmarshal([]byte(line), &fields); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	delete(fields, "time")
	delete(fields, "addr")
	return fmt.Sprint(fields)
}

func events(t *testing.T, log string) (all []string) {
	for line := range strings.Lines(log) {
		all = append(all, event(t, line))
	}
	return all
}

// TestClosingTheDefaultUser: clients that share a password work until the operator takes the rights of their user away.
func TestClosingTheDefaultUser(t *testing.T) {
	const password = "shared-password"
	c := process.New(t, 1)
	node := c.Nodes[0]
	node.Env = []string{"REDFENCE_PASSWORD=" + password}
	node.Start()
	c.Ready()
	open := redis.NewClient(&redis.Options{Addr: node.Client, Password: password, PoolSize: 1, MaxRetries: -1})
	defer open.Close()
	if err := open.Set(t.Context(), "a", "1", 0).Err(); err != nil {
		t.Fatal(err)
	}
	steps, last, ok := strings.Cut(commands(section(t, "Closing the default user")), "redis-cli --user ops ACL SETUSER default -@all")
	if !ok {
		t.Fatal("the page doesn't take the rights of the default user away")
	}
	shell(t, t.TempDir(), node.Client, steps)
	if err := open.Get(t.Context(), "a").Err(); err != nil {
		t.Errorf("an open connection of the default user: %v", err)
	}
	late := redis.NewClient(&redis.Options{Addr: node.Client, Password: password, MaxRetries: -1})
	defer late.Close()
	if err := late.Ping(t.Context()).Err(); err == nil || !strings.Contains(err.Error(), "WRONGPASS") {
		t.Errorf("a new login as the default user: %v", err)
	}
	shell(t, t.TempDir(), node.Client, "export REDISCLI_AUTH=ops-password\nredis-cli --user ops ACL SETUSER default -@all"+last)
	if err := open.Get(t.Context(), "a").Err(); err == nil || !strings.Contains(err.Error(), "NOPERM") {
		t.Errorf("an open connection of the default user without rights: %v", err)
	}
}
