package pubsub

import (
	"strings"

	"github.com/tidwall/btree"
)

// index finds the topics that can match a channel by their literal prefixes, so that all others cost a message nothing. The broker's
// lock guards it.
type index struct{ tree *btree.BTreeG[bucket] }

// bucket has the topics of a keyspace that have the same literal prefix.
type bucket struct {
	space  uint8
	prefix string
	topics map[*topic]bool
}

func newIndex() index {
	less := func(a, b bucket) bool { return a.space < b.space || a.space == b.space && a.prefix < b.prefix }
	return index{btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})}
}

// literalPrefix returns the bytes with which every channel of a topic begins, up to prefixMax of them.
func literalPrefix(t *topic) string {
	if t.kind != Pattern {
		return t.name[:min(len(t.name), prefixMax)]
	}
	var prefix []byte
	for i := 0; i < len(t.name) && len(prefix) < prefixMax && strings.IndexByte("*?[", t.name[i]) < 0; i++ {
		if t.name[i] == '\\' && i+1 < len(t.name) {
			i++
		}
		prefix = append(prefix, t.name[i])
	}
	return string(prefix)
}

func (x index) add(t *topic) {
	key := bucket{space: t.space, prefix: literalPrefix(t)}
	b, found := x.tree.Get(key)
	if !found {
		b, b.topics = key, map[*topic]bool{}
		x.tree.Set(b)
	}
	b.topics[t] = true
}

func (x index) remove(t *topic) {
	b, found := x.tree.Get(bucket{space: t.space, prefix: literalPrefix(t)})
	delete(b.topics, t)
	if found && len(b.topics) == 0 {
		x.tree.Delete(b)
	}
}

func (x index) empty() bool { return x.tree.Len() == 0 }

// candidates calls visit for each topic whose literal prefix begins channel. visit may remove topics.
//
// The last prefix that sorts at or before the channel either begins it, or shares with it all shorter prefixes that do.
func (x index) candidates(space uint8, channel string, visit func(*topic)) {
	for !x.empty() {
		var last bucket
		x.tree.Descend(bucket{space: space, prefix: channel}, func(b bucket) bool {
			last = b
			return false
		})
		if last.topics == nil || last.space != space {
			return
		}
		shared := 0
		for shared < min(len(last.prefix), len(channel)) && last.prefix[shared] == channel[shared] {
			shared++
		}
		if shared == len(last.prefix) {
			for t := range last.topics {
				visit(t)
			}
			shared--
			if shared < 0 {
				return
			}
		}
		channel = channel[:shared]
	}
}

// under returns the topics whose literal prefix begins with prefix.
func (x index) under(space uint8, prefix string) (topics []*topic) {
	x.tree.Ascend(bucket{space: space, prefix: prefix}, func(b bucket) bool {
		if b.space != space || !strings.HasPrefix(b.prefix, prefix) {
			return false
		}
		for t := range b.topics {
			topics = append(topics, t)
		}
		return true
	})
	return topics
}
