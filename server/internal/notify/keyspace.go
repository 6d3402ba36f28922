package notify

import (
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
)

// Letters has the letters of notify-keyspace-events in Redis's order. A letter's index is its
// bit. A stands for the letters up to d.
const (
	Letters     = "g$lshzxetdnKEm"
	allClasses  = 1<<10 - 1
	keyspaceBit = 1 << 11
	keyeventBit = 1 << 12
)

// SetKeyspaceEvents sets notify-keyspace-events. It returns false if text has an unknown letter.
func (n *Notifier) SetKeyspaceEvents(text string) bool {
	var flags uint32
	for _, letter := range text {
		switch i := strings.IndexRune(Letters, letter); {
		case letter == 'A':
			flags |= allClasses
		case i < 0:
			return false
		default:
			flags |= 1 << i
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.keyEvents.add(consumers(flags) - consumers(n.flags.Swap(flags)))
	return true
}

// consumers returns 1 if flags publish any event, and otherwise 0.
func consumers(flags uint32) int {
	return int(min(1, flags&(keyspaceBit|keyeventBit), flags&(keyspaceBit-1)))
}

// KeyspaceEvents returns notify-keyspace-events as CONFIG GET shows it.
func (n *Notifier) KeyspaceEvents() string {
	flags := n.flags.Load()
	var b strings.Builder
	if flags&allClasses == allClasses {
		b.WriteByte('A')
		flags &^= allClasses
	}
	for i := range len(Letters) {
		if flags&(1<<i) != 0 {
			b.WriteByte(Letters[i])
		}
	}
	return b.String()
}

// KeyChanged publishes a change to __keyspace@... and __keyevent@..., if this node's setting has
// its class. The events of native locks go only to subscribers that may read the lock.
func (n *Notifier) KeyChanged(e *fsm.Event) {
	flags := n.flags.Load()
	class := strings.IndexByte(Letters, e.Class)
	if class < 0 || flags&(1<<class) == 0 {
		return
	}
	db := strconv.Itoa(int(e.DB))
	publish := func(channel, payload string) {
		if strings.HasPrefix(e.Name, "lock.") {
			n.Broker.PublishAbout(e.Key, e.Space, channel, payload)
		} else {
			n.Broker.Publish(e.Space, channel, payload)
		}
	}
	if flags&keyspaceBit != 0 {
		publish("__keyspace@"+db+"__:"+e.Key, e.Name)
	}
	if flags&keyeventBit != 0 {
		publish("__keyevent@"+db+"__:"+e.Name, e.Key)
	}
}

// PublishesKeyspace reports whether this node publishes any keyspace notifications.
func (n *Notifier) PublishesKeyspace() bool { return consumers(n.flags.Load()) > 0 }
