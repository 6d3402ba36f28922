// Package oddspace finds characters that look like a space or like nothing, but separate no words in a configuration file. They come
// with text that is copied from a web page or a word processor.
package oddspace

import (
	"fmt"
	"unicode"
)

// Check returns an error that names the first such character of text and the fix, or nil. It doesn't quote text, which may have a password.
func Check(text string) error {
	for _, r := range text {
		switch {
		case r == '\u00a0' || r == '\u202f':
			return fmt.Errorf("found a no-break space (%U): replace it with an ordinary space", r)
		case r != ' ' && unicode.Is(unicode.Zs, r):
			return fmt.Errorf("found a Unicode space (%U): replace it with an ordinary space", r)
		case r == '\u200b' || r == '\u2060' || r == '\ufeff':
			return fmt.Errorf("found a zero-width space (%U): remove it", r)
		}
	}
	return nil
}
