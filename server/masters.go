package server

import (
	"slices"
	"strings"
	"sync"
)

// defaultMaster is the name that most configurations have. SENTINEL MASTERS lists it unless --sentinel-name gives others.
const defaultMaster = "mymaster"

// masterNames has the names by which Sentinel clients call the master of this cluster. It is safe for concurrent use.
type masterNames struct {
	fixed []string // accepted names, nil for any

	mu    sync.Mutex
	asked []string // the names that clients have used, the last one at the end; at most SentinelNamesMax
}

// accept reports whether a client may use a name, and notes it, so that names returns it.
func (m *masterNames) accept(name string) bool {
	if m.fixed != nil {
		return slices.Contains(m.fixed, name)
	}
	if name == "" || len(name) > SentinelNameMax || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r == 0x7f }) {
		return false // a message of +switch-master has the name between blanks
	}
	if name == defaultMaster {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.asked = slices.DeleteFunc(m.asked, func(old string) bool { return old == name })
	if len(m.asked) == SentinelNamesMax {
		m.asked = slices.Delete(m.asked, 0, 1)
	}
	m.asked = append(m.asked, strings.Clone(name))
	return true
}

// names returns the names that clients may know the master by.
func (m *masterNames) names() []string {
	if m.fixed != nil {
		return m.fixed
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]string{defaultMaster}, m.asked...)
}
