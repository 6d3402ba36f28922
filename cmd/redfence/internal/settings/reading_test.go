package settings

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// refused is the meaning of a text that is an error. A meaning that begins with warned comes with a warning.
const refused, warned = "(refused)", "(warned)"

// kind is a class of settings: a plain value, and what other texts mean.
type kind struct {
	plain    string
	meanings map[string]string
}

// turnedOff returns meanings with those of the words that turn a setting off.
func turnedOff(meaning string, meanings map[string]string) map[string]string {
	for _, word := range []string{"none", "None", "off", "OFF", "no", "false", "null", "disabled"} {
		if _, has := meanings[word]; !has {
			meanings[word] = meaning
		}
	}
	return meanings
}

// paths returns meanings with those that all paths share. The home directory is /srv/ops.
func paths(off string, meanings map[string]string) map[string]string {
	for text, meaning := range map[string]string{
		"~/x": "/srv/ops/x", `"~/x"`: "/srv/ops/x", "~root/x": refused, "$HOME/x": refused, "/a/${B}": refused, "/a/$(B)": refused,
		"{{ .dir }}/x": refused, "/a # why": refused, `"/a`: refused, "file:///a": refused, "true": refused, "-": refused, "stdout": refused,
		"./none": "./none", "./stdout": "./stdout", "/a b/c$": "/a b/c$", "0700": "0700", "0": "0", "1": "1", "2": "2",
	} {
		if _, has := meanings[text]; !has {
			meanings[text] = meaning
		}
	}
	return turnedOff(off, meanings)
}

var (
	switches  = kind{"true", map[string]string{"yes": "true", "On": "true", "1": "true", "NO": "false", "off": "false", "": refused, "none": refused}}
	numbers   = kind{"10", turnedOff(refused, map[string]string{"010": "10", "09": "9", "00": "0", "1_000": "1000", "10k": refused, "1e3": refused, "": refused})}
	durations = kind{"2s", turnedOff(refused, map[string]string{"1.5s": "1.5s", "30": refused, "5M": refused, "1d": refused, "": refused})}
	sizes     = kind{"64mb", turnedOff(refused, map[string]string{"1GB": "1gb", "1k": "1000", "010": "10", "1.5gb": "1536mb", "512Mi": "512mb", "1GiB": "1gb", "1,5gb": refused, "": refused})}
	addresses = kind{"a:1,b:2", turnedOff("none", map[string]string{
		"a:1, b:2": "a:1,b:2", "a:010": "a:010", "a:1 b:2": refused, "[a:1]": refused, "6379": refused, "redis://a:1": refused, "unix:1": refused,
		"$(POD_IP):1": refused, "*:1": refused, `"a:1`: refused, "-": refused, "true": refused,
	})}
	optionalAddress = kind{"a:1", turnedOff("", map[string]string{})}
	inputs          = kind{"/a/b", paths(refused, map[string]string{"none": "", "None": ""})}
	directories     = kind{"/a/b", paths(refused, map[string]string{":memory:": refused})}
)

// kinds has the kind of each flag, by its type, or by its name if that is string.
var kinds = map[string]kind{
	"bool": switches, "int": numbers, "int64": numbers, "uint64": numbers, "priority": numbers, "duration": durations, "bytes": sizes, "addresses": addresses,
	"id=address,...": {"n1=a:1,n2=b:2", turnedOff("", map[string]string{"n1 = a:1, n2 = b:2": "n1=a:1,n2=b:2", "a:1": refused, "n1=${A}:1": refused})},
	"age":            {"2s", map[string]string{"1d": "24h0m0s", "30": refused, "": refused}},
	"prefixes":       {"a,b", turnedOff("", map[string]string{"a:, b:,": "a:,b:", "[a,b]": warned + "[a,b]"})},
	"names":          {"a,b", turnedOff("", map[string]string{"*": "", "a b": refused, "[a,b]": warned + "[a,b]"})},

	"node-id": {plain: "n7"}, "raft-listen": {plain: "a:1"}, "addr": {plain: "a:1"}, "raft-advertise": optionalAddress, "join": optionalAddress,
	"raft-addr":              optionalAddress,
	"notify-keyspace-events": {"Ex", turnedOff("", map[string]string{"x": warned + "x"})},
	"log-store":              {"bolt", turnedOff(refused, map[string]string{"WAL": "wal"})},
	"redis-mode":             {"cluster", turnedOff(refused, map[string]string{"Replicated": "replicated"})},
	"log-format":             {"json", turnedOff(refused, map[string]string{"JSON": "json"})},
	"sort":                   {"held", turnedOff(refused, map[string]string{"Name": "name"})},
	"log-level":              {"warn", turnedOff(refused, map[string]string{"Debug": "debug"})},

	"data-dir": directories, "out": directories, "once": directories,
	"unix-socket": {"/a/b", paths("", map[string]string{"unix:/a": "/a", "unix:///a": "/a"})},
	"audit-log": {"/a/b", paths("", map[string]string{
		"stdout": "stdout", "-": "stdout", "/dev/stdout": "stdout", "STDERR": "stderr", "/dev/stderr": "stderr", "syslog": warned + "syslog",
	})},
	"config": inputs, "acl-file": inputs, "password-file": inputs, "cluster-secret-file": inputs, "redis-server": inputs,
	"tls-cert-file": inputs, "tls-key-file": inputs, "tls-client-ca-file": inputs, "cacert": inputs, "cert": inputs, "key": inputs,
	"raft-tls-cert-file": inputs, "raft-tls-key-file": inputs, "raft-tls-ca-file": inputs,
	"from": {plain: "a:1"}, "from-password-file": inputs, "from-cacert": inputs, "from-cert": inputs, "from-key": inputs,
	"to": {plain: "a:1"}, "to-password-file": inputs, "to-cacert": inputs, "to-cert": inputs, "to-key": inputs,
	"from-server-name": optionalAddress, "to-server-name": optionalAddress,
}

// literalFlags take any text as it is, or check it themselves.
var literalFlags = []string{"user", "note", "holder", "after", "on-ask", "prefix", "stringArray"}

// meaningsOf returns what texts mean for a flag. It fails the test for a flag of no known kind.
func meaningsOf(t *testing.T, f *pflag.Flag) map[string]string {
	t.Helper()
	key := f.Value.Type()
	if key == "string" {
		key = f.Name
	}
	k, ok := kinds[key]
	if !ok {
		if !slices.Contains(literalFlags, key) {
			t.Errorf("--%s is of no kind: add it to kinds, and to readersByName or readersByType", f.Name)
		}
		return nil
	}
	all := map[string]string{}
	for _, form := range []string{"%s", " %s ", "%s\r", "%s\r\n", "%s\n", "\ufeff%s", `"%s"`, "'%s'", "\"%s\"\r"} {
		all[fmt.Sprintf(form, k.plain)] = k.plain
	}
	for text, meaning := range k.meanings {
		all[text] = meaning
	}
	return all
}

// meaningIn returns the meaning that a flag has got, in the form of the tables.
func meaningIn(fs *pflag.FlagSet, name string, err error) string {
	switch {
	case err != nil && (strings.Contains(err.Error(), name) || strings.Contains(err.Error(), VariableOf(name))):
		return refused
	case err != nil:
		return "an error without the setting's name: " + err.Error()
	case len(valueWarnings(fs)) > 0:
		return warned + fs.Lookup(name).Value.String()
	}
	return fs.Lookup(name).Value.String()
}

func serveFlags() *pflag.FlagSet {
	return NewServe(pflag.NewFlagSet("serve", pflag.ContinueOnError)).flags
}

func inEmptyDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "/srv/ops")
}

func noVariables(string) (string, bool) { return "", false }

// settleFile returns the flags of serve as a file sets them.
func settleFile(t *testing.T, text string, lookup func(string) (string, bool)) (*pflag.FlagSet, error) {
	t.Helper()
	if err := os.WriteFile("settings.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	fs := serveFlags()
	return fs, Load(fs, "settings.yaml", lookup)
}

// TestEverySettingIsReadAsMeant sets each setting to each text of its kind: by its flag, its variable and its key.
func TestEverySettingIsReadAsMeant(t *testing.T) {
	inEmptyDirectory(t)
	serveFlags().VisitAll(func(f *pflag.Flag) {
		for text, want := range meaningsOf(t, f) {
			byFlag, byVariable := serveFlags(), serveFlags()
			byKey, err := settleFile(t, "\ufeff"+f.Name+": "+strconv.QuoteToASCII(text)+"\r\n", noVariables)
			lookup := func(name string) (string, bool) { return text, name == VariableOf(f.Name) }
			for source, got := range map[string]string{
				"key":      meaningIn(byKey, f.Name, err),
				"flag":     meaningIn(byFlag, f.Name, byFlag.Parse([]string{"--" + f.Name, text})),
				"variable": meaningIn(byVariable, f.Name, Load(byVariable, "", lookup)),
			} {
				if isSwitch := f.NoOptDefVal != ""; got != want && !(isSwitch && source == "flag") { // TestEveryFlagIsReadAsMeant has those
					t.Errorf("%s %s with %q: got %q, want %q", source, f.Name, text, got, want)
				}
			}
		}
	})
}

// TestEveryFlagIsReadAsMeant does the same for the flags of all commands, and leaves each one's value out or sets it apart.
func TestEveryFlagIsReadAsMeant(t *testing.T) {
	inEmptyDirectory(t)
	root := NewRoot()
	EachCommand(root, func(cmd *cobra.Command) {
		if cmd.Hidden {
			return
		}
		path := strings.Fields(cmd.CommandPath())[1:]
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			for text, want := range meaningsOf(t, f) {
				if v, ok := f.Value.(*readValue); ok {
					v.given, v.warnings = false, nil
				}
				one := pflag.NewFlagSet("", pflag.ContinueOnError)
				one.AddFlag(f)
				if got := meaningIn(one, f.Name, one.Set(f.Name, text)); got != want {
					t.Errorf("%s --%s=%q: got %q, want %q", path, f.Name, text, got, want)
				}
			}
			flag, next := "--"+f.Name, "--"+f.Name+"=1"
			if f.NoOptDefVal != "" {
				next = "false"
			}
			if err := CheckArguments(root, slices.Concat(path, []string{flag, next})); err == nil || !strings.HasPrefix(err.Error(), flag) {
				t.Errorf("%s %s %s: %v", path, flag, next, err)
			}
			if err := CheckArguments(root, slices.Concat(path, []string{flag + "=" + next, "--", flag, next})); err != nil {
				t.Errorf("%s %s=%s: %v", path, flag, next, err)
			}
		})
	})
}

// TestLiteralPathsStay: a node that has made its directory under a misread name must find its data there.
func TestLiteralPathsStay(t *testing.T) {
	inEmptyDirectory(t)
	for _, dir := range []string{"~/data", `"data"`, "data\r", "none", "$HOME/data", "true"} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"data-dir", "password-file"} {
			fs := serveFlags()
			if got := meaningIn(fs, name, fs.Set(name, dir)); got != warned+dir {
				t.Errorf("--%s %q: got %q", name, dir, got)
			}
		}
	}
}

// TestYAMLIsReadAsMeant has what only a file can say.
func TestYAMLIsReadAsMeant(t *testing.T) {
	inEmptyDirectory(t)
	for line, want := range map[string]string{
		"node-id: 010": "010", "node-id: 1e3": "1e3", "node-id: no": "no", "maxclients: 0100": "100", "audit-log: off": "", "audit-log: ~": "",
		"seats:": warned + "none", "seats: []": "none", "seats: no": "none", "seats: [a:1, ~]": refused, "sentinel-listen:": "none",
		"data-dir: |\n  /a\n": "/a", "data-dir: !env DIR": refused, "sentinel-name: [!env A]": refused, "pprof:": refused,
		"pprof: on\npprof: off": refused, "cluster:\n  - n1: a:1": refused,
	} {
		name, _, _ := strings.Cut(line, ":")
		if fs, err := settleFile(t, line, noVariables); meaningIn(fs, name, err) != want {
			t.Errorf("%q: got %q, want %q", line, meaningIn(fs, name, err), want)
		}
	}
}

// TestRepeatedListsAddUp repeats each list flag of each command.
func TestRepeatedListsAddUp(t *testing.T) {
	repeated := map[string]bool{}
	EachCommand(NewRoot(), func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !isList(f) {
				return
			}
			repeated[f.Name] = true
			items := []string{"a:1", "b:2", "c:3"}
			if f.Name == "cluster" {
				items = []string{"n1=a:1", "n2=b:2", "n3=c:3"}
			}
			one, flag := pflag.NewFlagSet("", pflag.ContinueOnError), "--"+f.Name
			one.AddFlag(f)
			err := one.Parse([]string{flag, items[0], flag, items[1] + ", " + items[0], flag, items[2]})
			if got, want := meaningIn(one, f.Name, err), strings.Join(items, ","); got != want {
				t.Errorf("%s %s: got %q, want %q", cmd.CommandPath(), flag, got, want)
			}
		})
	})
	for _, name := range []string{"addr", "seats", "cluster", "sentinel-name", "metrics-prefixes"} {
		if !repeated[name] {
			t.Errorf("--%s is no list", name)
		}
	}
}

func TestNoneEmptiesARepeatedList(t *testing.T) {
	for line, want := range map[string]string{
		"--seats=a:1 --seats=none": "none", "--seats=a:1 --seats=none --seats=b:2": "b:2", "--seats=a:1 --seats=": warned + "none",
	} {
		fs := serveFlags()
		if got := meaningIn(fs, "seats", fs.Parse(strings.Fields(line))); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
