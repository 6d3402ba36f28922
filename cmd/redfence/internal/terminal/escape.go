package terminal

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Names and addresses come from other machines. They must not move a terminal's cursor, or become part of a command.

// OrDash returns a value as text, or a dash if it is nil or empty.
func OrDash(v any) string {
	if v == nil || v == "" {
		return "-"
	}
	return fmt.Sprint(v)
}

// Safe returns text for a terminal: a dash if it is empty, in quotes if it has characters that can't be printed.
func Safe(text string) string {
	text = OrDash(text)
	if utf8.ValidString(text) && strings.IndexFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return text
	}
	return strconv.Quote(text)
}

var plainWord = regexp.MustCompile(`^[A-Za-z0-9._:/,=@%+-]+$`)

// ShellLine returns a command line with its words quoted for a shell.
func ShellLine(words []string) string {
	out := make([]string, len(words))
	for i, word := range words {
		out[i] = word
		if !plainWord.MatchString(word) {
			out[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(out, " ")
}
