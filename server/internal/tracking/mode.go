package tracking

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/reply"
)

// Mode has the options of CLIENT TRACKING ON.
type Mode struct {
	Broadcast bool
	Prefixes  []string // of a broadcast
	OptIn     bool     // tracks only the command after CLIENT CACHING YES
	OptOut    bool     // tracks all commands but the one after CLIENT CACHING NO
	NoLoop    bool     // sends no invalidations for the client's own changes
	Target    *Client  // gets the invalidations; nil is the client itself
}

// Redirect returns the id of the target, 0 if that is the client itself.
func (m *Mode) Redirect() int64 {
	if m.Target == nil {
		return 0
	}
	return m.Target.ID
}

var errTooManyPrefixes = reply.Err("ERR too many prefixes")

// AddPrefixes adds the prefixes of the mode that the client had before, nil for none. A
// broadcast without prefixes gets the empty one, which every key has. It returns an error if
// one prefix begins with another, since a key with both would be invalidated twice; Redis is
// as strict.
func (m *Mode) AddPrefixes(before *Mode) reply.Value {
	if !m.Broadcast {
		return reply.Value{}
	}
	given := m.Prefixes
	var known []string
	if before != nil {
		known = before.Prefixes
	}
	if len(known)+len(given) > prefixesMax { // each is compared with each
		return errTooManyPrefixes
	}
	for i, p := range given {
		if j := slices.IndexFunc(known, func(q string) bool { return overlap(p, q) }); j >= 0 {
			return errOverlap(p, "an existing", known[j])
		}
		if j := slices.IndexFunc(given[i+1:], func(q string) bool { return overlap(p, q) }); j >= 0 {
			return errOverlap(p, "another provided", given[i+1+j])
		}
	}
	if len(given) == 0 && !slices.Contains(known, "") {
		given = []string{""}
	}
	m.Prefixes = slices.Concat(known, given)
	slices.Sort(m.Prefixes)
	size := 0
	for _, p := range m.Prefixes {
		size += len(p)
	}
	if size > prefixBytesMax {
		return errTooManyPrefixes
	}
	return reply.Value{}
}

func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

func errOverlap(prefix, which, other string) reply.Value {
	return reply.Err(fmt.Sprintf("ERR Prefix '%s' overlaps with %s prefix '%s'. Prefixes for a single client must not overlap.", prefix, which, other))
}

// covers reports whether a broadcast concerns a key.
func (m *Mode) covers(key string) bool {
	return m.Broadcast && (len(m.Prefixes) == 0 || slices.ContainsFunc(m.Prefixes, func(p string) bool { return strings.HasPrefix(key, p) }))
}
