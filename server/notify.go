package server

import (
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
)

// eventLetters has the letters of notify-keyspace-events in Redis's order. A letter's index is its
// bit. A stands for the letters up to d.
const (
	eventLetters   = "g$lshzxetdnKEm"
	allClasses     = 1<<10 - 1
	keyspaceLetter = 11 // the index of K
	keyspaceBit    = 1 << keyspaceLetter
	keyeventBit    = 1 << 12
)

// KeyspaceEventLetters are all letters that Config.NotifyKeyspaceEvents may have.
const KeyspaceEventLetters = "A" + eventLetters

// parseEventFlags parses a value of notify-keyspace-events.
func parseEventFlags(text string) (uint32, bool) {
	var flags uint32
	for _, letter := range text {
		switch i := strings.IndexRune(eventLetters, letter); {
		case letter == 'A':
			flags |= allClasses
		case i < 0:
			return 0, false
		default:
			flags |= 1 << i
		}
	}
	return flags, true
}

// eventFlagsText returns flags as CONFIG GET shows them.
func eventFlagsText(flags uint32) string {
	var b strings.Builder
	if flags&allClasses == allClasses {
		b.WriteByte('A')
		flags &^= allClasses
	}
	for i := range len(eventLetters) {
		if flags&(1<<i) != 0 {
			b.WriteByte(eventLetters[i])
		}
	}
	return b.String()
}

// notify publishes a change to __keyspace@... and __keyevent@..., if this node's setting has
// its class. The events of native locks go only to subscribers that may read the lock.
func (s *Server) notify(e *fsm.Event) {
	flags := s.settings.eventFlags.Load()
	class := strings.IndexByte(eventLetters, e.Class)
	if class < 0 || flags&(1<<class) == 0 {
		return
	}
	db := strconv.Itoa(int(e.DB))
	publish := func(channel, payload string) {
		if strings.HasPrefix(e.Name, "lock.") {
			s.broker.PublishAbout(e.Key, e.Space, channel, payload)
		} else {
			s.broker.Publish(e.Space, channel, payload)
		}
	}
	if flags&keyspaceBit != 0 {
		publish("__keyspace@"+db+"__:"+e.Key, e.Name)
	}
	if flags&keyeventBit != 0 {
		publish("__keyevent@"+db+"__:"+e.Name, e.Key)
	}
}
