package console

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/redfence/redfence/internal/printable"
)

// visible returns the first limit bytes of a text that a user chose, such as a name, an owner or a note, and its length if it is longer.
func visible(s string, limit int) string {
	end := min(len(s), limit)
	for end < len(s) && end > limit-utf8.UTFMax+1 && !utf8.RuneStart(s[end]) {
		end--
	}
	cut := strings.Clone(s[:end]) // a substring would keep all of it in memory
	// Escapes appear only within quotes, so backslashes alone need none.
	if plain := strings.ReplaceAll(cut, `\`, "/"); printable.Name(plain) != plain {
		cut = printable.Name(cut)
	}
	if len(s) > limit {
		cut += "… (" + grouped(len(s)) + " bytes)"
	}
	return cut
}

// isPlain reports whether a text isn't empty, and is ASCII that can be printed without any of the bytes in without.
func isPlain(s, without string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' || strings.IndexByte(without, s[i]) >= 0 {
			return false
		}
	}
	return s != ""
}

// shellCommand returns a command of redfence about a name, as it is typed into a shell. Characters that aren't ASCII are escaped, so that
// the name is one word on one line, and differs from names that look alike.
func shellCommand(command, name string) string {
	if isPlain(name, "") && name[0] != '-' {
		return "redfence " + command + " " + shellWord(name)
	}
	return "redfence " + command + " --quoted-input '" + strings.ReplaceAll(printable.ASCII(name), "'", `\x27`) + "'"
}

// shellLine returns a command as it is typed into a shell, or "" if it can't be typed.
func shellLine(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if !isPlain(word, "") || len(word) > commandNameMax {
			return ""
		}
		quoted[i] = shellWord(word)
	}
	return strings.Join(quoted, " ")
}

// shellWord returns s as one word of a shell command, in quotes if it needs them.
func shellWord(s string) string {
	if isPlain(s, " !\"#$&'()*;<=>?[\\]^`{|}~") {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// duration returns a time in words, with two units at most.
func duration(d time.Duration) string {
	switch s := int64(d / time.Second); {
	case d < 10*time.Second:
		return strconv.FormatFloat(d.Seconds(), 'f', 1, 64) + " s"
	case s < 60:
		return fmt.Sprintf("%d s", s)
	case s < 3600:
		return fmt.Sprintf("%d min %02d s", s/60, s%60)
	case s < 86400:
		return fmt.Sprintf("%d h %02d min", s/3600, s/60%60)
	default:
		return fmt.Sprintf("%s d %d h", grouped(s/86400), s/3600%24)
	}
}

// fineDuration is like duration, but has milliseconds below one second.
func fineDuration(d time.Duration) string {
	if d < time.Second {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return duration(d)
}

// grouped returns a number with commas between its thousands.
func grouped[T int | int64 | uint64](n T) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// size returns a number of bytes in a unit that leaves up to three digits.
func size(bytes int64) string {
	const units = "kMGTPE"
	x, unit := float64(bytes), -1
	for ; x >= 1000 && unit < len(units)-1; unit++ {
		x /= 1000
	}
	switch {
	case unit < 0:
		return fmt.Sprintf("%d B", bytes)
	case x < 10:
		return fmt.Sprintf("%.1f %cB", x, units[unit])
	}
	return fmt.Sprintf("%.0f %cB", x, units[unit])
}
