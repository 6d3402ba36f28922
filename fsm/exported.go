package fsm

import (
	"github.com/redfence/redfence/fsm/internal/glob"
	"github.com/redfence/redfence/fsm/internal/number"
)

// The parts of internal packages that other packages may use.

// Match reports whether s matches a glob pattern exactly as Redis matches keys and channels: * any string, ? one byte, [a-z] and [^a]
// classes, \ escapes the next byte. It works on bytes. A pattern that needs more than MatchStepsMax steps doesn't match.
func Match(pattern, s string) bool { return glob.Match(pattern, s) }

// MatchWithin is Match with another bound, for a caller that blocks other goroutines meanwhile.
func MatchWithin(pattern, s string, steps int) bool { return glob.MatchCounted(pattern, s, &steps) }

// ParseInt parses a decimal integer as strictly as Redis does: no blank, no plus sign, no leading zero, no "-0".
func ParseInt(s string) (int64, bool) { return number.ParseInt(s) }
