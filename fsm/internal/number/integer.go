package number

import (
	"math"
	"strconv"
)

// ParseInt parses a decimal integer as strictly as Redis does: no blank, no plus sign, no leading zero, no "-0".
func ParseInt(s string) (int64, bool) {
	if s == "0" {
		return 0, true
	}
	digits, negative := s, false
	if len(s) > 0 && s[0] == '-' {
		digits, negative = s[1:], true
	}
	if len(digits) == 0 || len(digits) > 19 || digits[0] < '1' || digits[0] > '9' {
		return 0, false
	}
	var n uint64 // 19 digits fit
	for i := 0; i < len(digits); i++ {
		d := digits[i] - '0'
		if d > 9 {
			return 0, false
		}
		n = n*10 + uint64(d)
	}
	if negative {
		if n > 1<<63 {
			return 0, false
		}
		return -int64(n), true // of 1<<63, too: it is its own negative
	}
	return int64(n), n <= math.MaxInt64
}

// ParseCursor parses a cursor of SCAN as C's strtoul does: the empty string is 0, and a sign is allowed.
func ParseCursor(s string) (uint64, bool) {
	if s == "" {
		return 0, true
	}
	digits := s
	if s[0] == '+' || s[0] == '-' {
		digits = s[1:]
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	if s[0] == '-' {
		n = -n
	}
	return n, err == nil
}

// Add returns a + b, and false if the sum overflows.
func Add(a, b int64) (int64, bool) {
	return a + b, !(b < 0 && a < math.MinInt64-b || b > 0 && a > math.MaxInt64-b)
}
