package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/cli"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
)

// TestHelpFits checks that the help of each command has all flags, and wraps at 80 columns. Preformatted lines may have 100.
func TestHelpFits(t *testing.T) {
	settings.EachCommand(cli.NewRoot(version), func(cmd *cobra.Command) {
		help := output(t, append(strings.Fields(cmd.CommandPath())[1:], "--help")...)
		for line := range strings.SplitSeq(help, "\n") {
			preformatted := strings.TrimLeft(line, " \t") != line && strings.Contains(cmd.Long, line)
			if len(line) > 100 || len(line) > 80 && !preformatted {
				t.Errorf("%s: %d columns: %s", cmd.CommandPath(), len(line), line)
			}
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !strings.Contains(help, " --"+f.Name) {
				t.Errorf("%s: no --%s", cmd.CommandPath(), f.Name)
			}
		})
	})
	expect(t, exit.OK, "serve --help", "\nExamples:\n", "\nCluster:\n  --cluster ", "\nTLS:\n")
	expect(t, exit.OK, "help cluster add", "\nConnection:\n  --addr ")
}

// TestDashH checks that the -h HOST of redis-cli is never a success, and that -h alone is.
func TestDashH(t *testing.T) {
	settings.EachCommand(cli.NewRoot(version), func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "redfence")
		expect(t, exit.OK, name+" -h", "Usage:")
		expect(t, exit.Usage, name+" -h host", "takes no value")
	})
	for _, line := range []string{"-h serve", "cluster -h status", "status -h --json", "run door -h", "run --help door"} {
		expect(t, exit.OK, line, "Usage:")
	}
	for _, line := range []string{
		"run door -h locks -- true", "-h locks run door -- true", "cluster status --check -h host", "-h host -p 1 status", "status -h=host", "status -h127.0.0.1",
		"run door -h -- true", // an empty $HOST
	} {
		expect(t, exit.Usage, line, "use --addr host:port")
	}
	expect(t, exit.Usage, "run door du -h dir", "put -- before")
	for _, line := range []string{"run door -- du -h dir", "run --note -h door -- true"} {
		if err := settings.CheckArguments(cli.NewRoot(version), strings.Fields(line)); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestMistypedFlag(t *testing.T) {
	for line, want := range map[string]string{
		"serve --listne a:1": "listen", "serve --TLS_CERT_FILE=a": "tls-cert-file", "serve -heartbeat 1s": "heartbeat", "status -addr=a": "addr",
		"status --address a": "addr", "cluster status --chekc": "check", "run door --tll 1s -- true": "ttl", "locks -json": "json", "--hlep": "help",
	} {
		expect(t, exit.Usage, line, "(did you mean --"+want+"?)")
	}
	expect(t, exit.Usage, "status --colour", "unknown flag: --colour; see")
}

func TestWrongNumberOfArguments(t *testing.T) {
	for line, want := range map[string]string{
		"explain": "missing NAME", "break": "missing NAME", "backup": "missing FILE", "restore": "missing FILE", "cluster remove": "missing NODE",
		"cluster add": "missing NODE and ADDR", "cluster add n4": "missing ADDR", "locks a b": "too many arguments (usage: redfence locks [PATTERN]",
	} {
		expect(t, exit.Usage, line, want)
	}
}

// TestRedisDirectives checks that a name of redis.conf is answered with its counterpart, and that its value isn't printed.
func TestRedisDirectives(t *testing.T) {
	file := filepath.Join(t.TempDir(), "redis.conf")
	refused := func(line string, parts ...string) {
		t.Helper()
		if got := expect(t, exit.Usage, line, parts...); strings.Contains(got, "hunter") {
			t.Errorf("%s prints the value: %s", line, got)
		}
	}
	inFile := func(text string, parts ...string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		refused("serve --print-config --config "+file, parts...)
	}
	for name, want := range map[string]string{"requirepass": "--password-file", "aclfile": "--acl-file", "port": "--listen", "appendonly": "remove it"} {
		refused("serve --"+name+" hunter", want)
		refused("serve --"+name+"=hunter", want)
		inFile("log-level: info\n"+name+": hunter\n", "redis.conf:2", want)
		inFile(name+" hunter: 2\n", "looks like a redis.conf", want)
	}
	inFile("\ufeff# Redis\r\nbind 127.0.0.1 -::1\r\n\r\nREQUIREPASS \"hunter\"\r\ntimeout 0\r\nmaxmemory 1gb\r\nhz 10\r\nsave 1 1\r\nsave 2 2\r\n",
		"line 2, bind: use --listen", "line 4, requirepass: use --password-file", "--timeout, with a unit", "use --maxmemory", "no equivalent: hz")
	refused("serve "+file, "--config")
	t.Setenv("REDFENCE_APPENDONLY", "yes")
	expect(t, exit.OK, "serve --print-config", "appendonly is a directive of redis.conf")
}
