// Package scriptcache is the replicated cache of compiled scripts.
//
// Only entries may use or change it, so that its contents and its order are the same on every replica. The caller enforces the limits
// by Evict.
//
// Scripts are kept in groups: each user has one for EVAL and one for SCRIPT LOAD, and so have the scripts that several users use. The
// largest group loses its least recently used script. So a flood of new scripts displaces only its own group, once that is the largest.
package scriptcache

import (
	"cmp"
	lru "container/list"
	"slices"

	"github.com/redfence/redfence/fsm/script"
)

// Several is the User of a script that more than one user has used. No user has a space in its name.
const Several = "several users"

// Cache holds scripts by their SHA1. Call Reset before its first use.
type Cache struct {
	bySHA  map[string]slot
	groups []*group // sorted, those of EVAL first; none is empty
	bytes  int      // of the compiled scripts
	texts  int      // bytes of their texts
}

// Script is the source code of a script and the result of compiling it. It must not change once it is in the cache.
type Script struct {
	SHA     string
	Text    string
	Loaded  bool   // by SCRIPT LOAD
	User    string // that has used it, or Several
	Program *script.Program
	Fault   string // why the text does not compile
}

type group struct {
	loaded  bool
	user    string
	scripts lru.List // of *Script, most recently used first
	bytes   int      // of the compiled scripts and their texts
}

// slot is the place of a script in its group.
type slot struct {
	group *group
	el    *lru.Element
}

func (s slot) script() *Script { return s.el.Value.(*Script) }

// Reset empties the cache.
func (sc *Cache) Reset() { *sc = Cache{bySHA: map[string]slot{}} }

// Len returns the number of scripts.
func (sc *Cache) Len() int { return len(sc.bySHA) }

// Bytes returns the size of the compiled scripts.
func (sc *Cache) Bytes() int { return sc.bytes }

// TextBytes returns the size of their source code.
func (sc *Cache) TextBytes() int { return sc.texts }

// Use returns a script for a user and makes it the most recently used, or returns nil.
func (sc *Cache) Use(sha, user string) *Script {
	s, ok := sc.bySHA[sha]
	if !ok {
		return nil
	}
	c := s.script()
	if c.User == user || c.User == Several {
		s.group.scripts.MoveToFront(s.el)
		return c
	}
	shared := *c
	shared.User = Several
	sc.Add(&shared)
	return &shared
}

// Has reports whether a script is cached, and leaves the order as it is.
func (sc *Cache) Has(sha string) bool { return sc.bySHA[sha].el != nil }

// Add adds a script that has no Fault. A script that was Loaded before stays so, and one that another user has used is of Several.
func (sc *Cache) Add(c *Script) {
	if s, ok := sc.bySHA[c.SHA]; ok {
		old := s.script()
		c.Loaded = c.Loaded || old.Loaded
		if c.User != old.User {
			c.User = Several
		}
		sc.remove(old)
	}
	i, found := sc.find(c)
	if !found {
		sc.groups = slices.Insert(sc.groups, i, &group{loaded: c.Loaded, user: c.User})
	}
	g := sc.groups[i]
	sc.bySHA[c.SHA] = slot{g, g.scripts.PushFront(c)}
	sc.count(g, c, 1)
}

// find returns the index that the group of a script has or would have.
func (sc *Cache) find(c *Script) (int, bool) {
	return slices.BinarySearchFunc(sc.groups, c, func(g *group, c *Script) int {
		switch {
		case g.loaded == c.Loaded:
			return cmp.Compare(g.user, c.User)
		case g.loaded:
			return 1
		}
		return -1
	})
}

func (sc *Cache) remove(c *Script) {
	s := sc.bySHA[c.SHA]
	delete(sc.bySHA, c.SHA)
	s.group.scripts.Remove(s.el)
	sc.count(s.group, c, -1)
	if s.group.scripts.Len() == 0 {
		i, _ := sc.find(c)
		sc.groups = slices.Delete(sc.groups, i, i+1)
	}
}

// count adds the sizes of a script to those of the cache and of its group, or takes them away if by is -1.
func (sc *Cache) count(g *group, c *Script, by int) {
	sc.bytes += by * c.Program.Size()
	sc.texts += by * len(c.Text)
	g.bytes += by * (c.Program.Size() + len(c.Text))
}

func (g *group) oldest() *Script { return g.scripts.Back().Value.(*Script) }

// Evict removes the least recently used script of the largest group: that with the most bytes if byBytes is true, else that with the most
// scripts. It removes keep only if there is no other script. It requires that the cache is not empty.
func (sc *Cache) Evict(keep *Script, byBytes bool) {
	victim, most := keep, 0
	for _, g := range sc.groups {
		size := g.scripts.Len()
		if byBytes {
			size = g.bytes
		}
		if size > most && g.oldest() != keep {
			victim, most = g.oldest(), size
		}
	}
	sc.remove(victim)
}

// EvictEvalFirst removes the least recently used script of EVAL, or without one that of SCRIPT LOAD. It requires that the cache is not
// empty, and that all scripts have the same User.
func (sc *Cache) EvictEvalFirst() { sc.remove(sc.groups[0].oldest()) }

// OldestFirst returns the scripts in the order in which Add rebuilds the cache.
func (sc *Cache) OldestFirst() []*Script {
	var out []*Script
	for _, g := range sc.groups {
		for el := g.scripts.Back(); el != nil; el = el.Prev() {
			out = append(out, el.Value.(*Script))
		}
	}
	return out
}
