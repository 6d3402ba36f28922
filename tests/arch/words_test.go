package arch

import (
	"path"
	"strings"
	"testing"
	"unicode"
)

// manualWordsMax limits README.md and the pages of docs that are not generated.
const manualWordsMax = 28_000

// TestManualIsShort counts the words that contain a letter or a digit, so table borders and bullets don't count.
func TestManualIsShort(t *testing.T) {
	words := 0
	for name, text := range repo(t).others {
		isPage := name == "README.md" || under(name, "docs") && path.Ext(name) == ".md"
		if !isPage || strings.HasPrefix(text, "<!-- Generated") {
			continue
		}
		for word := range strings.FieldsSeq(text) {
			if strings.ContainsFunc(word, unicode.IsLetter) || strings.ContainsFunc(word, unicode.IsDigit) {
				words++
			}
		}
	}
	t.Logf("the manual has %d words", words)
	if words > manualWordsMax {
		t.Errorf("want at most %d words: replace repetition with links, and move details for implementers to comments", manualWordsMax)
	}
}
