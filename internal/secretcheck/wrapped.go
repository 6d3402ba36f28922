package secretcheck

import (
	"regexp"
	"slices"
)

var (
	hexadecimal  = regexp.MustCompile(`^[\da-fA-F]+$`)
	base64Line   = regexp.MustCompile(`^[\w+/-]+$`)
	base64Ending = regexp.MustCompile(`^[\w+/-]+={0,2}$`)
)

// isWrapped reports whether two lines look like one value that an encoder has wrapped: the first has exactly the encoder's width, and the
// second continues it in the same alphabet. The widths are 60 for xxd and Ruby, 64 for openssl, and 76 for base64 and basenc.
//
// Two secrets in base64 may look the same, and are refused too. A secret from openssl rand -hex 32 passes next to any other, so every secret
// can be rotated.
func isWrapped(first, second string) bool {
	if !slices.Contains([]int{60, 64, 76}, len(first)) || len(second) > len(first) {
		return false
	}
	switch {
	case hexadecimal.MatchString(first):
		return len(first) != 64 && len(second) != 64 && hexadecimal.MatchString(second)
	case hexadecimal.MatchString(second) && len(second) >= ClusterSecretMin:
		return false
	}
	return base64Line.MatchString(first) && base64Ending.MatchString(second) && len(second)%4 == 0
}
