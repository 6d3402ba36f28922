// Package ascii compares the names of commands and options without regard to case, as Redis does: only A to Z have another case.
// Package strings would fold some letters from outside of ASCII into ASCII ones.
package ascii

// Lower returns s with the letters A to Z in lower case.
func Lower(s string) string {
	for i := 0; i < len(s); i++ {
		if 'A' <= s[i] && s[i] <= 'Z' {
			b := []byte(s)
			for ; i < len(b); i++ {
				if 'A' <= b[i] && b[i] <= 'Z' {
					b[i] += 'a' - 'A'
				}
			}
			return string(b)
		}
	}
	return s
}

// Is reports whether option is word in any case. It requires that word is in lower case.
func Is(option, word string) bool {
	if len(option) != len(word) {
		return false
	}
	for i := 0; i < len(word); i++ {
		c := option[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != word[i] {
			return false
		}
	}
	return true
}
