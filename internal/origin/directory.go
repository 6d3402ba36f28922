package origin

import (
	"cmp"
	"iter"
	"strings"
	"sync"
)

// Directory has the processes that proxies have reported to a node. It keeps them after their connections have closed, since a lock can
// outlive its holder. The zero value is empty. It is safe for concurrent use.
type Directory struct {
	mu           sync.RWMutex
	newer, older map[string]string // lines of Origin.Report, by id
}

// Add stores lines of Origin.Report.
func (d *Directory) Add(lines string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for line := range strings.Lines(lines) {
		var o Origin
		decodeWords(strings.TrimSuffix(line, "\n"), &o.ID, &o.PID, &o.Program, &o.OSUser)
		if d.newer == nil || len(d.newer) == generationMax {
			d.newer, d.older = map[string]string{}, d.newer
		}
		id, process, _ := strings.Cut(strings.TrimSuffix(o.Report(), "\n"), " ")
		d.newer[id] = process
	}
}

// Complete returns an origin with its process, if that has been reported.
func (d *Directory) Complete(o Origin) Origin {
	if o.ID == "" || o.Process != (Process{}) {
		return o
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	decodeWords(cmp.Or(d.newer[o.ID], d.older[o.ID]), &o.PID, &o.Program, &o.OSUser)
	return o
}

// Find is Complete for the result of Origin.Encode.
func (d *Directory) Find(encoded string) Origin { return d.Complete(Decode(encoded)) }

// Fields returns the fields of what Find returns.
func (d *Directory) Fields(encoded string) iter.Seq2[string, string] { return d.Find(encoded).Fields }
