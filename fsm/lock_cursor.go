package fsm

import (
	"math/bits"
	"strconv"

	"github.com/redfence/redfence/fsm/internal/nametree"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// A cursor of LOCK.LIST is "k" and the last name that a page has looked at. If the user may not read that name, it is "h" and a hash in
// hexadecimal digits, at which the next page begins.

// listPlace is a place in the order of the names: behind a name, or before all names from a hash on. The zero value is the beginning.
type listPlace struct {
	named bool
	name  string
	hash  uint64
}

// parseListCursor returns the place of a cursor, "" for the beginning, and whether it is one.
func (c *call) parseListCursor(cursor string) (listPlace, bool) {
	switch {
	case cursor == "":
		return listPlace{}, true
	case cursor[0] == 'k':
		return listPlace{named: true, name: cursor[1:]}, true
	}
	hash, err := strconv.ParseUint(cursor[1:], 16, 64)
	return listPlace{hash: hash}, cursor[0] == 'h' && err == nil && c.s.has(rule.CursorsHidden)
}

// listCursor returns the cursor between two neighbouring names. It returns false if only a name that the user may not read could separate
// them, since they share a hash: as with SCAN, the page goes on then.
func (c *call) listCursor(last, next string) (string, bool) {
	if !c.s.has(rule.CursorsHidden) || c.mayRead(last) {
		return "k" + last, true
	}
	if u := c.user(); u != nil {
		c.Pass(u.Patterns() / matchesPerVisit)
	}
	below, above := nametree.Hash(last), nametree.Hash(next)
	if below == above {
		return "", false
	}
	// A short name can be found from its hash, so the cursor has only the leading bits that tell the two apart.
	rest := bits.Len64(below^above) - 1
	return "h" + strconv.FormatUint(above>>rest<<rest, 16), true
}

// nextName returns the first name behind a place, of all ports.
func (c *call) nextName(from listPlace) (name string, ok bool) {
	least := uint64(0)
	for space := range c.s.cluster.Seats + 1 {
		c.Pass(1)
		r := from.next(c.s.db(space, c.db.num).keys)
		if r == nil {
			continue
		}
		if h := nametree.Hash(r.key); !ok || h < least || h == least && r.key < name {
			name, least, ok = r.key, h, true
		}
	}
	return name, ok
}

// next returns the first record of a database behind the place, or nil.
func (p listPlace) next(keys nametree.Tree[*record]) *record {
	if p.named {
		return keys.Next(p.name)
	}
	return keys.From(p.hash)
}
