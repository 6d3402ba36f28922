package fsm

import "github.com/redfence/redfence/fsm/internal/collection"

// Up to how many elements Redis 7.0 stores small values by default, and how long
// a text of such a value may be.
const (
	listpackHashMax = 512
	listpackZSetMax = 128
	listpackTextMax = 64
	intsetMax       = 512
)

// encodingOf is how Redis would store a value of these elements. It looks at no
// more of them than a small value has. Redis does not go back to a smaller form,
// so that it may show a larger one for a value that has shrunk.
func encodingOf(o collection.Collection) string {
	switch o := o.(type) {
	case *collection.List:
		return "quicklist"
	case *collection.Set:
		if o.OnlyIntegers() && o.Len() <= intsetMax {
			return "intset"
		}
		return "hashtable"
	case *collection.Hash:
		small := o.Len() <= listpackHashMax
		if small {
			o.Each(func(name, value string) bool {
				small = len(name) <= listpackTextMax && len(value) <= listpackTextMax
				return small
			})
		}
		if small && o.Leased() > 0 {
			return "listpackex"
		}
		if small {
			return "listpack"
		}
		return "hashtable"
	case *collection.SortedSet:
		if o.Len() <= listpackZSetMax {
			small := true
			o.Each(func(m collection.Member) bool {
				small = len(m.Name) <= listpackTextMax
				return small
			})
			if small {
				return "listpack"
			}
		}
	}
	return "skiplist"
}
