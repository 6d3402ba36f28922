// Package scriptcache is the replicated cache of compiled scripts.
//
// Only entries may use or change it, so that its contents and its order are the same on every replica. The caller enforces the limits
// by Evict, which removes the least recently used script, and those of EVAL before those of SCRIPT LOAD.
package scriptcache

import (
	lru "container/list"

	"github.com/redfence/redfence/fsm/script"
)

// Cache holds scripts by their SHA1. Call Reset before its first use.
type Cache struct {
	bySHA  map[string]*lru.Element
	evals  *lru.List // of *Script, most recently used first
	loaded *lru.List
	bytes  int // of the compiled scripts
	texts  int // bytes of their texts
}

// Script is the source code of a script and the result of compiling it.
type Script struct {
	SHA     string
	Text    string
	Loaded  bool // by SCRIPT LOAD
	Program *script.Program
	Fault   string // why the text does not compile
}

// Reset empties the cache.
func (sc *Cache) Reset() {
	sc.bySHA = map[string]*lru.Element{}
	sc.evals, sc.loaded = lru.New(), lru.New()
	sc.bytes, sc.texts = 0, 0
}

// Len returns the number of scripts.
func (sc *Cache) Len() int { return len(sc.bySHA) }

// Bytes returns the size of the compiled scripts.
func (sc *Cache) Bytes() int { return sc.bytes }

// TextBytes returns the size of their source code.
func (sc *Cache) TextBytes() int { return sc.texts }

// Use returns a script and makes it the most recently used, or returns nil.
func (sc *Cache) Use(sha string) *Script {
	el := sc.bySHA[sha]
	if el == nil {
		return nil
	}
	c := el.Value.(*Script)
	sc.listOf(c).MoveToFront(el)
	return c
}

// Has reports whether a script is cached, and leaves the order as it is.
func (sc *Cache) Has(sha string) bool { return sc.bySHA[sha] != nil }

// Add adds a script that has no Fault. A script that was Loaded before stays so.
func (sc *Cache) Add(c *Script) {
	if el := sc.bySHA[c.SHA]; el != nil {
		old := el.Value.(*Script)
		sc.listOf(old).Remove(el)
		c.Loaded = c.Loaded || old.Loaded
		sc.count(old, -1)
	}
	sc.bySHA[c.SHA] = sc.listOf(c).PushFront(c)
	sc.count(c, 1)
}

// count adds the sizes of a script to those of the cache, or takes them away if by is -1.
func (sc *Cache) count(c *Script, by int) {
	sc.bytes += by * c.Program.Size()
	sc.texts += by * len(c.Text)
}

// Evict removes one script. It requires that the cache is not empty.
func (sc *Cache) Evict() {
	from := sc.evals
	if from.Len() == 0 {
		from = sc.loaded
	}
	el := from.Back()
	c := from.Remove(el).(*Script)
	delete(sc.bySHA, c.SHA)
	sc.count(c, -1)
}

func (sc *Cache) listOf(c *Script) *lru.List {
	if c.Loaded {
		return sc.loaded
	}
	return sc.evals
}

// OldestFirst returns the scripts in the order in which Add rebuilds the cache.
func (sc *Cache) OldestFirst() []*Script {
	var out []*Script
	for _, l := range []*lru.List{sc.evals, sc.loaded} {
		for el := l.Back(); el != nil; el = el.Prev() {
			out = append(out, el.Value.(*Script))
		}
	}
	return out
}
