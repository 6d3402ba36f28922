// Package glob matches strings against patterns exactly as Redis matches keys and channels: * is any string, ? one byte, [a-z] and
// [^a] are classes, and \ escapes the next byte. It works on bytes, and accepts every pattern.
//
// The work of a match is bounded and counted in steps, which are the same on every CPU architecture. All functions are safe for
// concurrent use.
package glob

// StepsMax bounds the steps of Match. It decides the effect of entries: see fsm/limits.go.
const StepsMax = 1 << 24

// Match reports whether s matches pattern. A pattern that needs more than StepsMax steps doesn't match.
func Match(pattern, s string) bool {
	steps := StepsMax
	return MatchCounted(pattern, s, &steps)
}

// MatchCounted is Match, but subtracts its steps from *steps. It returns false, with *steps 0, when they run out.
//
// One backtracking point is enough: the rest of the pattern after a later * can be matched from every position from which it could
// after an earlier one.
func MatchCounted(pattern, s string, steps *int) bool {
	if len(s) == 0 {
		return len(pattern) == 0 // even "*" doesn't match the empty string, in Redis
	}
	p, i := 0, 0
	retryP, retryS := -1, 0
	for {
		if *steps <= 0 {
			return false
		}
		*steps--
		if i == len(s) {
			for p < len(pattern) && pattern[p] == '*' {
				p++
			}
			// A retry could use up more of the string, but the rest of the pattern can't match a shorter one.
			return p == len(pattern)
		}
		if p < len(pattern) && pattern[p] == '*' {
			for p < len(pattern) && pattern[p] == '*' {
				p++
			}
			if p == len(pattern) {
				return true
			}
			retryP, retryS = p, i
			continue
		}
		if p < len(pattern) {
			if next, ok := matchByte(pattern, p, s[i]); ok {
				p, i = next, i+1
				continue
			}
		}
		if retryP < 0 || retryS+1 >= len(s) {
			return false
		}
		retryS++
		p, i = retryP, retryS
	}
}

// matchByte reports whether the element of the pattern at p matches b, and returns where the next element begins.
func matchByte(pattern string, p int, b byte) (next int, ok bool) {
	switch pattern[p] {
	case '?':
		return p + 1, true
	case '[':
		return matchClass(pattern, p+1, b)
	case '\\':
		if p+1 < len(pattern) {
			p++
		}
	}
	return p + 1, pattern[p] == b
}

// matchClass matches b against the class whose text begins at p. A class that
// isn't closed ends with the pattern. Ranges compare signed bytes, as in C.
func matchClass(pattern string, p int, b byte) (next int, ok bool) {
	negate := p < len(pattern) && pattern[p] == '^'
	if negate {
		p++
	}
	for p < len(pattern) && pattern[p] != ']' {
		left := len(pattern) - p
		switch {
		case left >= 2 && pattern[p] == '\\':
			p++
			ok = ok || pattern[p] == b
		case left >= 3 && pattern[p+1] == '-':
			low, high := int8(pattern[p]), int8(pattern[p+2])
			if low > high {
				low, high = high, low
			}
			p += 2
			ok = ok || low <= int8(b) && int8(b) <= high
		default:
			ok = ok || pattern[p] == b
		}
		p++
	}
	if p < len(pattern) {
		p++ // the closing bracket
	}
	return p, ok != negate
}
