package model

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/redfence/redfence/fsm"
)

// searchSteps bounds the match of a pattern against a name, beyond searchStepsPerByte for each byte of the name.
const searchSteps, searchStepsPerByte = 1 << 10, 4

// Search is what a person types to find locks. It matches the names that contain it in any letter case, and those that match it as a
// pattern of KEYS. The empty Search matches all names.
type Search string

// ParseSearch removes the white space around a text, and the quotes and escapes in which a name may have been printed.
func ParseSearch(text string) Search {
	text = strings.TrimSpace(text)
	if name, err := strconv.Unquote(text); err == nil && text[0] == '"' {
		return Search(name)
	}
	return Search(text)
}

// Matches reports whether the search finds a name.
func (s Search) Matches(name string) bool {
	text := string(s)
	return text == "" || strings.Contains(strings.ToLower(name), strings.ToLower(text)) ||
		strings.ContainsAny(text, `*?[\`) && fsm.MatchWithin(text, name, searchSteps+searchStepsPerByte*len(name))
}

// Pattern returns a pattern for LOCK.LIST that matches the names that the search finds, and may match others.
func (s Search) Pattern() string {
	text, _, _ := strings.Cut(string(s), "[") // the rest may be a class
	pattern := []byte("*")
	for _, r := range text {
		lower, upper := string(unicode.ToLower(r)), string(unicode.ToUpper(r))
		switch {
		case r == utf8.RuneError || r == '?' || r == '\\' || len(lower) != len(upper):
			pattern = append(pattern, '*')
		case lower == upper:
			pattern = append(pattern, lower...)
		default:
			for i := range len(lower) {
				pattern = append(pattern, '[', lower[i], upper[i], ']')
			}
		}
	}
	return strings.TrimRight(string(pattern), "*") + "*"
}
