// Package bytesize reads and writes numbers of bytes, with the units of Redis (64mb), of IEC (64MiB) and of Kubernetes (64Mi).
package bytesize

import (
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// Size is a number of bytes. It can be the value of a flag.
type Size int64

// sizeMax is the largest size that is accepted.
const sizeMax = 1 << 62

// redisUnits are the units of redis.conf, largest first: k, m and g are powers of 1000, kb, mb and gb of 1024.
var redisUnits = []struct {
	name string
	size int64
}{
	{"gb", 1 << 30}, {"g", 1e9}, {"mb", 1 << 20}, {"m", 1e6}, {"kb", 1 << 10}, {"k", 1e3}, {"b", 1},
}

// scaled matches a size in lower case. The groups are the number, the prefix of the unit, and the suffix that makes the unit binary.
var scaled = regexp.MustCompile(`^\+?([0-9]+(?:\.[0-9]+)?) ?([kmgt])(b|i|ib)?$`)

// Set parses a number of bytes with an optional unit, in any letter case. K, M, G and T are powers of 1000. Followed by B, i or iB they
// are powers of 1024. A number with such a unit may have a fraction; the result is rounded down to whole bytes.
func (b *Size) Set(text string) error {
	size, ok := ParseRedis(text)
	if !ok {
		size, ok = parseScaled(text)
	}
	if !ok {
		return fmt.Errorf("%q is not a number of bytes such as 67108864, 64mb, 512Mi or 1GiB", text)
	}
	*b = size
	return nil
}

func parseScaled(text string) (size Size, ok bool) {
	m := scaled.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if m == nil {
		return 0, false
	}
	n, ok := new(big.Rat).SetString(m[1])
	if !ok {
		return 0, false
	}
	base := big.NewRat(1024, 1)
	if m[3] == "" {
		base = big.NewRat(1000, 1)
	}
	for range strings.Index("kmgt", m[2]) + 1 {
		n.Mul(n, base)
	}
	whole := new(big.Int).Quo(n.Num(), n.Denom())
	// Zero turns a limit off, so no other value may be rounded to it.
	return Size(whole.Int64()), whole.Cmp(big.NewInt(sizeMax)) <= 0 && whole.Sign() == n.Sign()
}

// ParseRedis parses an integer with an optional unit of redis.conf. The state machine applies it to log entries, so accepting more would
// need a new entry version.
func ParseRedis(text string) (size Size, ok bool) {
	digits, unit := strings.ToLower(strings.TrimSpace(text)), int64(1)
	for _, u := range redisUnits {
		if rest, ok := strings.CutSuffix(digits, u.name); ok {
			digits, unit = rest, u.size
			break
		}
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n < 0 || n > sizeMax/unit {
		return 0, false
	}
	return Size(n * unit), true
}

// String returns the size in the largest binary unit of redis.conf that divides it.
func (b Size) String() string {
	for _, u := range redisUnits {
		if strings.HasSuffix(u.name, "b") && b != 0 && int64(b)%u.size == 0 && u.size > 1 {
			return strconv.FormatInt(int64(b)/u.size, 10) + u.name
		}
	}
	return strconv.FormatInt(int64(b), 10)
}

// Type names the kind of value in --help.
func (b Size) Type() string { return "bytes" }
