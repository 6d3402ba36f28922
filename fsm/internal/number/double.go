package number

import (
	"math"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
)

// ParseDouble parses a string that C's strtod reads completely: a decimal or hexadecimal number, or an infinity. It refuses NaN, overflow
// and underflow.
func ParseDouble(s string) (float64, bool) {
	if len(s) == 0 || len(s) > longDoubleTextMax {
		return 0, false
	}
	l, sign := ascii.Lower(s), 1.0
	if l[0] == '-' {
		sign = -1
	}
	if l[0] == '-' || l[0] == '+' {
		l = l[1:]
	}
	switch {
	case l == "inf" || l == "infinity":
		return math.Inf(int(sign)), true
	case strings.HasPrefix(l, "0x"):
		if !isHex(l[2:]) {
			return 0, false
		}
		if !strings.Contains(l, "p") {
			l += "p0"
		}
	case !isDecimal(l):
		return 0, false
	}
	f, err := strconv.ParseFloat(l, 64)
	if err != nil || f == 0 && hasDigit(l) {
		return 0, false
	}
	return math.Copysign(f, sign), true
}

// isDecimal reports whether s is digits with at most one point, and an optional exponent.
func isDecimal(s string) bool {
	mantissa, exp, hasExp := strings.Cut(s, "e")
	whole, frac, _ := strings.Cut(mantissa, ".")
	return len(whole)+len(frac) > 0 && strings.Trim(whole+frac, "0123456789") == "" && (!hasExp || isExponent(exp))
}

// hasDigit reports whether a number has a digit other than 0 before its exponent.
func hasDigit(l string) bool {
	if digits, ok := strings.CutPrefix(l, "0x"); ok {
		digits, _, _ = strings.Cut(digits, "p")
		return strings.Trim(digits, "0.") != ""
	}
	mantissa, _, _ := strings.Cut(l, "e")
	return strings.Trim(mantissa, "0.") != ""
}

// ParseDoubleLax is ParseDouble, but also accepts leading white space, and a decimal number that overflows or underflows.
func ParseDoubleLax(s string) (f float64, ok bool) {
	s = strings.TrimLeft(s, " \t\n\v\f\r")
	f, ok = ParseDouble(s)
	if ok {
		return f, true
	}
	body, negative := strings.CutPrefix(ascii.Lower(s), "-")
	if !negative {
		body = strings.TrimPrefix(body, "+")
	}
	if body == "" || !isDecimal(body) {
		return 0, false
	}
	// Too large or too small for a double.
	f = 0
	if long, ok := ParseLongDouble(body); !ok && tooLarge(body) || ok && long.MantExp(nil) > 0 {
		f = math.Inf(1)
	}
	if negative {
		f = -f
	}
	return f, true
}

// tooLarge reports whether a decimal number that no long double holds overflows rather than underflows.
func tooLarge(body string) bool {
	_, exp, _ := strings.Cut(body, "e")
	return !strings.HasPrefix(exp, "-")
}
