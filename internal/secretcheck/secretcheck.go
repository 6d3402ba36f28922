// Package secretcheck has the rule for passwords and cluster secrets, from whichever file, variable or field they come.
//
// A value is refused if it has the form of an accident that makes it guessable, or different from the one that was meant: a comment, the
// remains of a template, quotes, or an invisible character. Each form is so narrow that a generated password almost never has it, though
// such a password may begin with # or $. The strength of a password is the operator's choice.
//
// A value is never corrected: other nodes and clients that read it would still use it as it is written.
//
// An error has the cause and the remedy, and the line if the text has lines. It never has the value. The caller adds the source.
package secretcheck

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/redfence/redfence/internal/oddspace"
)

// noValues are what templates and programs print for a missing value, and the words that turn other settings off.
var noValues = []string{"<no value>", "<nil>", "%!s(<nil>)", "null", "nil", "none", "undefined", "false", "no", "off", "disable", "disabled"}

var (
	// A generated value has no spaces, so only a space or a ruler makes a comment of a line that begins with a marker.
	comment         = regexp.MustCompile(`^(#|;|//|/\*|--|<!--|%|!).*\s|^REM\s|^(#|;|//)[-#;/=*]*$`)
	trailingComment = regexp.MustCompile(`\s(#|;|//)`)
	quoted          = regexp.MustCompile(`^("[^"]*"|'[^']*'|“.*”|‘.*’)$`)
	assignment      = regexp.MustCompile(`(?i)^(export\s+)?[\w-]*(password|secret)(=|:\s|\s+=)|^requirepass\s`)

	// name is the name of a variable as people choose it: words in one letter case, with underscores between them.
	name = `([A-Z]+\d?(_[A-Z\d]+)*|[a-z]+\d?(_[a-z\d]+)*)`

	unexpanded = regexp.MustCompile(strings.Join([]string{
		`^([$#%]\{.*\}|\$\(.*\)|\{\{.*\}\}|\(\(.*\)\)|<%.*%>)$`,                    // shells, Kubernetes and template languages
		`^(\$(env:)?` + name + `|%` + name + `%|@` + name + `@|__` + name + `__)$`, // without brackets, only the name tells
		`^<[A-Za-z]+([-_ ][A-Za-z]+)*>$`,                                           // a manual's placeholder
		`\$\{\w{3,}\}|\$\(\w{3,}\)|\{\{[\w. ]{3,}\}\}|<no value>`,                  // a part of the value
		`^(\$?\{\{-?|\{\{[\w.]+|<%=?|<no)$`,                                        // the first word: an ACL file splits at spaces
	}, "|"))
)

// flawOf returns what is wrong with a password or secret and the remedy, as the rest of a sentence about it, or nil.
func flawOf(value string) error {
	first, _ := utf8.DecodeRuneInString(value)
	last, _ := utf8.DecodeLastRuneInString(value)
	oddSpace := oddspace.Check(value)
	switch {
	case value == "":
		return errors.New("is empty: check the variable or template that should give it a value")
	case comment.MatchString(strings.TrimSpace(value)):
		return errComment
	case invisible(last) != "":
		return fmt.Errorf("ends with %s: remove that", invisible(last))
	case invisible(first) != "":
		return fmt.Errorf("begins with %s: remove that", invisible(first))
	case strings.ContainsAny(value, "\r\n"):
		return errors.New("has several lines: write it on one")
	case oddSpace != nil:
		return fmt.Errorf("has an unusual space: %w", oddSpace)
	case slices.Contains(noValues, strings.ToLower(value)):
		return errors.New("is a word for no value: check the variable or template that should give it one, or remove the setting")
	case unexpanded.MatchString(value):
		return errors.New("is a variable or placeholder that was not expanded: write the value itself")
	case quoted.MatchString(value):
		return errors.New("has quotes around it, which would be part of it: remove them")
	case trailingComment.MatchString(value):
		return errors.New("is followed by a comment, which would be part of it: remove the comment")
	case assignment.MatchString(value):
		return errors.New("begins with the name of a setting: write only the value")
	case isPathOfFile(value):
		return errors.New("is the path of a file, which is not read: give the file's content, or use the setting for a file")
	}
	return nil
}

var errComment = errors.New("is a comment, which others can guess: delete the comment")

// invisible names a character that an editor doesn't show, "" for any other.
func invisible(r rune) string {
	switch {
	case r == '\n':
		return "a newline"
	case r == '\r':
		return "a carriage return"
	case r == '\ufeff':
		return "a byte-order mark"
	case unicode.IsSpace(r):
		return "whitespace"
	case unicode.In(r, unicode.Cc, unicode.Cf):
		return "an invisible character"
	}
	return ""
}

// usualPath matches the paths where secrets are kept. Such a file may be missing, as when a volume was not mounted.
var usualPath = regexp.MustCompile(`^/(etc|run|var|usr|opt|srv|mnt|tmp|home|root|data|secrets?|vault)/`)

// isPathOfFile asks the file system about any other path, since a value in base64 may begin with a slash too.
func isPathOfFile(value string) bool {
	if !strings.HasPrefix(value, "/") {
		return false
	}
	if usualPath.MatchString(value) {
		return true
	}
	info, err := os.Stat(value)
	return err == nil && info.Mode().IsRegular()
}
