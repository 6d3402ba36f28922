package pubsub

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
	"time"

	"github.com/redfence/redfence/fsm"
)

// The broker's part of the rule for counts, which package notify states. Names are hashed into groups, so that the state is bounded. A
// collision costs a count a fence, or closes a subscriber that is between two nodes during one.

// fenceChannel is the shard channel whose messages are fences. Their payload is a Groups, and then the index as 8 bytes.
const fenceChannel = "__redfence__:counted"

// Fence returns the command that keeps the groups' subscribers from resuming at a cursor before an index, or before the command's own
// entry if that is lower.
func Fence(groups Groups, index uint64) fsm.Command {
	return fsm.Command{Args: []string{"spublish", fenceChannel, string(binary.BigEndian.AppendUint64(groups[:], index))}}
}

const groupCount = 256

// Groups is a set of groups of names. It is the same on every node and in every release.
type Groups [groupCount / 8]byte

// GroupsOf returns the groups of some names, or all groups if there are no names.
func GroupsOf(kind Kind, space uint8, names []string) (g Groups) {
	for _, name := range names {
		g.add(kind, space, name)
	}
	if len(names) == 0 {
		for i := range g {
			g[i] = 0xff
		}
	}
	return g
}

func (g *Groups) add(kind Kind, space uint8, name string) {
	i := crc32.Update(uint32(kind)<<8|uint32(space), crc32.IEEETable, []byte(name)) % groupCount
	g[i/8] |= 1 << (i % 8)
}

func (g *Groups) overlaps(other *Groups) bool {
	for i := range g {
		if g[i]&other[i] != 0 {
			return true
		}
	}
	return false
}

// group is what a node knows about a group of names. The broker's lock guards it.
type group struct {
	fence  uint64    // no subscriber resumes from a cursor with a lower index
	left   uint64    // no subscriber that has left this node, and may resume, has a cursor with a higher index
	leftAt time.Time // when the last one left that is expected on another node
}

// each returns the state of some groups. The lock is held.
func (b *Broker) each(groups Groups) iter.Seq[*group] {
	return func(yield func(*group) bool) {
		for i := range b.groups {
			if groups[i/8]&(1<<(i%8)) != 0 && !yield(&b.groups[i]) {
				return
			}
		}
	}
}

// noteDeparture is called when a subscriber stops being counted without its client's consent. Counts wait for one that is expected
// on another node. The lock is held.
func (s *Subscriber) noteDeparture(expected bool) {
	if !s.framed || s.resuming {
		return
	}
	var groups Groups
	for kind, names := range s.names {
		for name := range names {
			groups.add(Kind(kind), s.space, name)
		}
	}
	now := time.Now()
	for g := range s.broker.each(groups) {
		g.left = max(g.left, s.sent.place.Index)
		if expected {
			g.leftAt = now
		}
	}
}

// noteFence records a message if it is a fence, and moves the cursors of this node's subscribers behind it. The lock is held.
func (b *Broker) noteFence(m *published) {
	var groups Groups
	if m.kind != Shard || m.topicName != (topicName{fsm.SharedSpace, fenceChannel}) || len(m.payload) != len(groups)+8 {
		return
	}
	copy(groups[:], m.payload)
	index := min(binary.BigEndian.Uint64([]byte(m.payload[len(groups):])), m.place.Index)
	for g := range b.each(groups) {
		g.fence = max(g.fence, index)
	}
	for s := range b.followers {
		if s.groups.overlaps(&groups) {
			s.pushCursor()
		}
	}
}

// isFenced reports whether any of the groups has a fence behind an index. The lock is held.
func (b *Broker) isFenced(groups Groups, index uint64) bool {
	for g := range b.each(groups) {
		if g.fence > index {
			return true
		}
	}
	return false
}

// Fenced returns the index before which no subscriber of the groups resumes, or 0.
func (b *Broker) Fenced(groups Groups) uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	index := b.backlog.at.Index
	for g := range b.each(groups) {
		index = min(index, g.fence)
	}
	return index
}

// Departed returns the highest index in the cursors of the groups' subscribers that have left this node and may resume, and when the last
// one left.
func (b *Broker) Departed(groups Groups) (index uint64, at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for g := range b.each(groups) {
		index = max(index, g.left)
		if g.leftAt.After(at) {
			at = g.leftAt
		}
	}
	return index, at
}
