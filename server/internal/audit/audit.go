package audit

import (
	"encoding/json"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redfence/redfence/internal/origin"
)

const (
	// EntriesMax is how many entries a node keeps in memory.
	EntriesMax = 128
	// mergeTime is the time in which equal refusals are one entry, as in Redis.
	mergeTime = 60 * time.Second
	// TextMax is how many bytes of a client's text an entry has.
	TextMax = 256
	// refusalsPerSecond is how many lines about refusals are written in a second.
	refusalsPerSecond = 100
)

// Source is the client behind an entry.
type Source struct {
	User   string `json:"user"`
	Addr   string `json:"addr"`
	Client string `json:"client,omitempty"` // as in CLIENT INFO; kept in memory only
	// Origin is what a proxy says about its client. Addr is then the proxy's.
	Origin origin.Origin `json:"origin,omitzero"`
}

// Entry is one event.
type Entry struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	Source
	// Event is what was done ("lock.break"), or "refused".
	Event string `json:"event"`
	// Reason says of a refusal what was missing: auth, command, key or channel. Else it is the kind of the event: lock, users, members,
	// settings or backup.
	Reason  string    `json:"reason"`
	Object  string    `json:"object,omitempty"` // a lock, a user, a node, a setting
	DB      uint8     `json:"db"`
	Context string    `json:"context"` // toplevel, multi or lua, as in ACL LOG
	Count   int64     `json:"count"`   // of equal refusals since First
	First   time.Time `json:"first"`
	ID      int64     `json:"id"` // unique on the node
}

// Log has the last entries of a node. A nil writer is none.
type Log struct {
	node string
	to   io.Writer

	mu      sync.Mutex
	entries []Entry // the newest last
	lastID  int64
	second  time.Time // in which refusals are counted
	written int
}

// New returns the log of a node, which writes lines to to.
func New(node string, to io.Writer) *Log { return &Log{node: node, to: to} }

// Done records something that a client has done.
func (l *Log) Done(from Source, event, reason, object string, db uint8) {
	l.add(Entry{Source: from, Event: event, Reason: reason, Object: object, DB: db, Context: "toplevel"})
}

// Refused records that a client was refused.
func (l *Log) Refused(from Source, reason, object, context string, db uint8) {
	l.add(Entry{Source: from, Event: "refused", Reason: reason, Object: object, DB: db, Context: context})
}

func (l *Log) add(e Entry) {
	e.Time, e.Node, e.Count = time.Now(), l.node, 1
	e.User, e.Object = cut(e.User), cut(e.Object)
	l.mu.Lock()
	defer l.mu.Unlock()
	line := e
	if i := l.findSame(&e); i >= 0 {
		e.Count, e.First, e.ID = l.entries[i].Count+1, l.entries[i].First, l.entries[i].ID
		l.entries = slices.Delete(l.entries, i, i+1)
	} else {
		l.lastID++
		e.First, e.ID = e.Time, l.lastID
	}
	l.entries = append(l.entries, e)
	if len(l.entries) > EntriesMax {
		l.entries = append([]Entry{}, l.entries[1:]...)
	}
	l.write(&line)
}

// findSame returns the index of a refusal that e repeats, or -1.
func (l *Log) findSame(e *Entry) int {
	if e.Event != "refused" {
		return -1
	}
	for i := len(l.entries) - 1; i >= 0; i-- {
		x := &l.entries[i]
		if x.Event == e.Event && x.Reason == e.Reason && x.Context == e.Context && x.DB == e.DB && x.Object == e.Object && x.User == e.User && e.Time.Sub(x.Time) < mergeTime {
			return i
		}
	}
	return -1
}

// line is an Entry as it is written.
type line struct {
	Time    string `json:"time"`
	Node    string `json:"node"`
	User    string `json:"user"`
	Addr    string `json:"addr"`
	Event   string `json:"event"`
	Reason  string `json:"reason"`
	Object  string `json:"object,omitempty"`
	DB      uint8  `json:"db"`
	Context string `json:"context"`

	Origin map[string]string `json:"origin,omitempty"`
}

// write writes the line of an entry. The lock is held.
func (l *Log) write(e *Entry) {
	if l.to == nil {
		return
	}
	if e.Event == "refused" {
		if e.Time.Sub(l.second) >= time.Second {
			l.second, l.written = e.Time, 0
		}
		l.written++
		if l.written > refusalsPerSecond {
			return // ACL LOG counts them
		}
	}
	out := line{e.Time.UTC().Format(time.RFC3339Nano), e.Node, e.User, e.Addr, e.Event, e.Reason, e.Object, e.DB, e.Context, maps.Collect(e.Origin.Fields)}
	text, _ := json.Marshal(out)          // texts and numbers: it can't fail
	_, _ = l.to.Write(append(text, '\n')) // the writer reports its own errors
}

// Entries returns the kept entries, the newest first.
func (l *Log) Entries() []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := append([]Entry{}, l.entries...)
	slices.Reverse(out)
	return out
}

// Reset forgets the kept entries.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

func cut(s string) string { return s[:min(len(s), TextMax)] }
