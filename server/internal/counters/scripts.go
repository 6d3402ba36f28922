package counters

import (
	"slices"
	"sync"
)

// scriptsMax is how many scripts ByScript counts separately. Some clients write values into a script's source, so SHA1s are unbounded.
const scriptsMax = 20

// ByScript counts events by the SHA1 of a script. It is safe for concurrent use.
type ByScript struct {
	mu     sync.Mutex
	labels [scriptsMax + 1]string // arrays, since Counters must stay comparable
	counts [scriptsMax + 1]uint64
}

// Add counts one event and returns its label: the SHA1 for the first 20 scripts, and "other" for the rest.
func (c *ByScript) Add(sha1 string) (label string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.labels[:scriptsMax], func(l string) bool { return l == sha1 || l == "" })
	label = sha1
	if i < 0 {
		i, label = scriptsMax, "other"
	}
	c.labels[i] = label
	c.counts[i]++
	return label
}

// Read returns the counts by label.
func (c *ByScript) Read() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := map[string]uint64{}
	for i, n := range c.counts {
		if n > 0 {
			out[c.labels[i]] = n
		}
	}
	return out
}
