// Package bytesize reads and writes numbers of bytes as a Redis configuration does: 100, 64kb, 1gb.
package bytesize

import (
	"fmt"
	"strconv"
	"strings"
)

// Size is a number of bytes. It can be the value of a flag.
type Size int64

// units from the largest: k, m and g are powers of 1000, kb, mb and gb of 1024.
var units = []struct {
	name string
	size int64
}{
	{"gb", 1 << 30}, {"g", 1e9}, {"mb", 1 << 20}, {"m", 1e6}, {"kb", 1 << 10}, {"k", 1e3}, {"b", 1},
}

// Set parses text.
func (b *Size) Set(text string) error {
	digits, size := strings.ToLower(strings.TrimSpace(text)), int64(1)
	for _, u := range units {
		if rest, ok := strings.CutSuffix(digits, u.name); ok {
			digits, size = rest, u.size
			break
		}
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n < 0 || n > (1<<62)/size {
		return fmt.Errorf("%q is not a number of bytes such as 67108864, 64mb or 1gb", text)
	}
	*b = Size(n * size)
	return nil
}

// String returns the size in the largest binary unit that divides it.
func (b Size) String() string {
	for _, u := range units {
		if strings.HasSuffix(u.name, "b") && b != 0 && int64(b)%u.size == 0 && u.size > 1 {
			return strconv.FormatInt(int64(b)/u.size, 10) + u.name
		}
	}
	return strconv.FormatInt(int64(b), 10)
}

// Type names the kind of value in --help.
func (b Size) Type() string { return "bytes" }
