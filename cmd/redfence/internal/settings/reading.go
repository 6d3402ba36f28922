package settings

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/internal/oddspace"
	"github.com/redfence/redfence/internal/redisurl"
)

// People write values as other programs take them, and files of variables keep quotes and carriage returns that a shell removes.
// A reader turns such a value into the one that was meant, or returns an error.

// The values of --audit-log for the standard streams.
const (
	Stdout = "stdout"
	Stderr = "stderr"
)

// reader returns the string that a flag is set to, and a warning or "".
type reader func(written string) (text, warning string, err error)

// readersByType has the readers by the Type of a flag's value. A flag of type string is in readersByName instead.
var readersByType = map[string]reader{
	"bool": readBool, "int": readNumber, "int64": readNumber, "uint64": readNumber, "duration": readPlain, "age": readPlain, "bytes": readPlain,
	"addresses": readOptional, "id=address,...": readOptional, "names": readNames, "prefixes": readPrefixes, "priority": readPlain,
}

// readersByName has the readers of flags of type string. Flags with free text, such as --note, have none.
var readersByName = map[string]reader{
	"node-id": readPlain, "raft-listen": readPlain, "addr": readPlain, "user": readUser,
	"raft-advertise": readOptional, "join": readOptional, "raft-addr": readOptional, "notify-keyspace-events": readKeyEvents,
	"data-dir": readPath, "out": readPath, "once": readPath, "unix-socket": readSocket, "audit-log": readAuditLog,
	ConfigFlag: readInput, "acl-file": readInput, "password-file": readInput, "cluster-secret-file": readInput,
	"tls-cert-file": readInput, "tls-key-file": readInput, "tls-client-ca-file": readInput,
	"raft-tls-cert-file": readInput, "raft-tls-key-file": readInput, "raft-tls-ca-file": readInput,
	"cacert": readInput, "cert": readInput, "key": readInput, "redis-server": readInput,
	"from": readPlain, "from-password-file": readInput, "from-cacert": readInput, "from-cert": readInput, "from-key": readInput,
	"to": readPlain, "to-password-file": readInput, "to-cacert": readInput, "to-cert": readInput, "to-key": readInput,
	"from-server-name": readOptional, "to-server-name": readOptional,
}

// readValue is the value of a flag with its reader in front.
type readValue struct {
	pflag.Value
	read     reader
	list     bool // a repeated flag adds to it
	given    bool
	warnings []string
}

// AddReaders puts its reader in front of each flag that has none yet.
func AddReaders(fs *pflag.FlagSet) {
	fs.VisitAll(func(f *pflag.Flag) {
		read := readersByType[f.Value.Type()]
		if f.Value.Type() == "string" {
			read = readersByName[f.Name]
		}
		if _, has := f.Value.(*readValue); read != nil && !has {
			f.Value = &readValue{Value: f.Value, read: read, list: isList(f)}
		}
	})
}

// Set sets the flag to the meaning of a string. A repeated list keeps its earlier items, unless the string means none.
func (v *readValue) Set(written string) error {
	text, warning, err := v.read(written)
	if err != nil {
		return err
	}
	before := v.String()
	hadItems := v.list && before != "" && before != "none"
	if hadItems && v.given && text != "" {
		text = addItems(before, text)
	}
	if err := v.Value.Set(text); err != nil {
		return err
	}
	if err := oddspace.Check(v.String()); err != nil {
		v.warnings = append(v.warnings, err.Error()+", unless it is part of the value")
	}
	if hadItems && bare(written) == "" {
		warning = fmt.Sprintf("empty, which means none and not %s: write none, or leave the setting out", redisurl.Redact(before))
	}
	v.given = true
	if warning != "" {
		v.warnings = append(v.warnings, warning)
	}
	return nil
}

// isList reports whether a flag takes items with commas between them. --addr is a string, since its URLs are parsed later.
func isList(f *pflag.Flag) bool {
	return f.Name == "addr" || slices.Contains([]string{"addresses", "id=address,...", "names", "prefixes"}, f.Value.Type())
}

// addItems returns a list followed by the items of another one that it lacks.
func addItems(list, more string) string {
	earlier := strings.Split(list, ",")
	for item := range strings.SplitSeq(more, ",") {
		item = strings.TrimSpace(item)
		if !slices.Contains(earlier, item) {
			list += "," + item
		}
	}
	return list
}

// valueWarnings returns the warnings about the values that the flags were set to.
func valueWarnings(fs *pflag.FlagSet) (warnings []string) {
	fs.VisitAll(func(f *pflag.Flag) {
		if v, ok := f.Value.(*readValue); ok {
			for _, w := range v.warnings {
				warnings = append(warnings, "--"+f.Name+": "+w)
			}
		}
	})
	return warnings
}

// bare returns a string without the white space, the byte-order mark and the pair of quotes around it.
func bare(text string) string {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	if isQuoted(text) {
		return strings.TrimSpace(text[1 : len(text)-1])
	}
	return text
}

// isQuoted reports whether text is one string in quotes.
func isQuoted(text string) bool {
	return len(text) >= 2 && (text[0] == '"' || text[0] == '\'') && strings.IndexByte(text[1:], text[0]) == len(text)-2
}

// isWord reports whether a string is one of the words, in any letter case.
func isWord(text string, words ...string) bool { return slices.Contains(words, strings.ToLower(text)) }

// isOff reports whether a string is a word by which people turn a setting off.
func isOff(text string) bool {
	return isWord(text, "none", "off", "no", "false", "null", "nil", "disable", "disabled")
}

func readPlain(written string) (text, warning string, err error) { return bare(written), "", nil }

// readOptional reads a value that is empty to turn the setting off.
func readOptional(written string) (text, warning string, err error) {
	text = bare(written)
	if isOff(text) {
		return "", "", nil
	}
	return text, "", nil
}

// readBool also takes yes and no as YAML 1.1 and Redis write them.
func readBool(written string) (text, warning string, err error) {
	text = bare(written)
	switch {
	case isWord(text, "true", "t", "1", "yes", "on"):
		return "true", "", nil
	case isWord(text, "false", "f", "0", "no", "off"):
		return "false", "", nil
	}
	return "", "", errors.New("expected true or false")
}

var leadingZeros = regexp.MustCompile(`^([+-]?)0[0_]*([0-9])`)

// readNumber removes leading zeros, for which pflag would take the number as octal.
func readNumber(written string) (text, warning string, err error) {
	return leadingZeros.ReplaceAllString(bare(written), "$1$2"), "", nil
}

// readNames reads a list of names that is empty for any name.
func readNames(written string) (text, warning string, err error) {
	text = bare(written)
	switch {
	case isOff(text) || text == "*":
		return "", "", nil
	case strings.ContainsAny(text, `"'[]*;$`) || text == "-":
		return text, fmt.Sprintf("%q is taken literally: expected plain names separated by commas", text), nil
	}
	return text, "", nil
}

// readPrefixes is readNames for a list that is empty for none. Validation refuses patterns.
func readPrefixes(written string) (text, warning string, err error) {
	text = bare(written)
	if strings.Contains(text, "*") {
		return text, "", nil
	}
	return readNames(written)
}

// readUser leaves the name of a user as it is: an ACL allows quotes in it.
func readUser(written string) (text, warning string, err error) {
	if written != bare(written) {
		warning = fmt.Sprintf("%q is taken literally, with the spaces or quotes around it", written)
	}
	return written, warning, nil
}

// readKeyEvents reads the letters of notify-keyspace-events.
func readKeyEvents(written string) (text, warning string, err error) {
	text, _, _ = readOptional(written)
	if text != "" && !strings.ContainsAny(text, "KE") {
		warning = fmt.Sprintf("%q publishes nothing: add K or E, as in Redis", text)
	}
	return text, warning, nil
}

// unexpanded matches a variable of a shell, of Kubernetes or of a template that nothing has replaced.
var unexpanded = regexp.MustCompile(`\$[{(]|\{\{|(^|/)\$[A-Za-z_]`)

// readPath reads a path. If the literal string names something that exists, it stays: a node may have its data there.
func readPath(written string) (text, warning string, err error) {
	text, err = meantPath(written)
	if err == nil && text == written {
		return text, "", nil
	}
	if _, missing := os.Lstat(written); missing != nil {
		return text, "", err
	}
	return written, fmt.Sprintf("%q is taken literally, since a path of that name exists: rename it, and correct the setting", written), nil
}

// meantPath returns the path that a shell would make of a string, or an error if the string is hardly meant as a path.
func meantPath(written string) (string, error) {
	text := bare(written)
	switch {
	case isOff(text) || isWord(text, "true", "yes", "on", "enable", "enabled", "-", "stdin", "stdout", "stderr", ":memory:"):
		return "", fmt.Errorf("expected a path; write ./%s for a file of that name", text)
	case unexpanded.MatchString(text):
		return "", errors.New("expected a path: variables in it are not expanded")
	case strings.Contains(text, "://"):
		return "", errors.New("expected a path, not a URL")
	case strings.Contains(text, " #") || strings.ContainsAny(text, "\r\n") || strings.Trim(text, `"'`) != text:
		return "", errors.New("expected a path, without a comment, a line break or a stray quote")
	case text == "~" || strings.HasPrefix(text, "~/"):
		home, err := os.UserHomeDir()
		return home + text[1:], err
	case strings.HasPrefix(text, "~"):
		return "", errors.New("expected a full path: only ~/ is expanded")
	}
	return text, nil
}

// readInput reads the path of an optional file that is read. Only none turns it off: a template that yields false or null by
// mistake must not remove a password.
func readInput(written string) (text, warning string, err error) {
	if _, missing := os.Lstat(written); missing != nil && isWord(bare(written), "none") {
		return "", "", nil
	}
	return readPath(written)
}

// readSocket reads the path of an optional unix socket, also in the form that --addr takes.
func readSocket(written string) (text, warning string, err error) {
	text = bare(written)
	if isOff(text) {
		return "", "", nil
	}
	if path, ok := strings.CutPrefix(text, "unix:"); ok {
		written = strings.TrimPrefix(path, "//")
	}
	return readPath(written)
}

// readAuditLog reads the path of an optional file, or the name of a standard stream.
func readAuditLog(written string) (text, warning string, err error) {
	text = bare(written)
	switch {
	case isOff(text):
		return "", "", nil
	case isWord(text, Stdout, "-", "/dev/stdout"):
		return Stdout, "", nil
	case isWord(text, Stderr, "/dev/stderr"):
		return Stderr, "", nil
	case isWord(text, "syslog", "journal", "journald", "console"):
		return text, fmt.Sprintf("%q is taken as the name of a file: write stdout, stderr or ./%s", text, text), nil
	}
	return readPath(written)
}
