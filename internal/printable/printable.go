package printable

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Name returns a text as it is if it has only printable characters. A text that is empty, or in which something would be invisible, such as
// a blank at its end, is in quotes with the escapes of redis-cli --quoted-input.
func Name(s string) string {
	if isPlain(s) {
		return s
	}
	return quote(s, unicode.IsPrint)
}

// isPlain reports whether all of a text is visible, and none of it could be taken for quotes or escapes.
func isPlain(s string) bool {
	if s == "" || !utf8.ValidString(s) || strings.TrimSpace(s) != s || strings.Contains(s, "  ") {
		return false
	}
	return strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) || r == '"' || r == '\\' }) < 0
}

// ASCII returns a text in quotes, in which escapes stand for all characters beyond ASCII, too: two names that look alike differ there.
func ASCII(s string) string {
	return quote(s, func(r rune) bool { return r < utf8.RuneSelf && unicode.IsPrint(r) })
}

// quote returns a text in quotes, with escapes for the characters that aren't printable.
func quote(s string, printable func(rune) bool) string {
	var b strings.Builder
	b.WriteByte('"')
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		switch i := strings.IndexRune("\"\\\n\r\t\a\b", r); {
		case i >= 0:
			b.WriteByte('\\')
			b.WriteByte(`"\nrtab`[i])
		case printable(r) && (r != utf8.RuneError || size > 1):
			b.WriteRune(r)
		default:
			writeBytes(&b, s[:size])
		}
		s = s[size:]
	}
	b.WriteByte('"')
	return b.String()
}

// writeBytes writes a text as hexadecimal escapes.
func writeBytes(b *strings.Builder, s string) {
	for i := range len(s) {
		fmt.Fprintf(b, `\x%02x`, s[i])
	}
}

// Lines returns a text of several lines with escapes in the place of all other characters that can't be printed.
func Lines(s string) string {
	printable := func(r rune) bool { return r == '\n' || r == '\t' || unicode.IsPrint(r) }
	if utf8.ValidString(s) && strings.IndexFunc(s, func(r rune) bool { return !printable(r) }) < 0 {
		return s
	}
	var b strings.Builder
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		if printable(r) && (r != utf8.RuneError || size > 1) {
			b.WriteRune(r)
		} else {
			writeBytes(&b, s[:size])
		}
		s = s[size:]
	}
	return b.String()
}
