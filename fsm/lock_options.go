package fsm

import (
	"fmt"
	"slices"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// lockOptions are the options of LOCK.ACQUIRE that stay with its holder. They never change once a record or a
// holder has them. Nil stands for no options.
type lockOptions struct {
	session uint64   // the session whose lease is the lock's, 0 for none
	delay   int64    // microseconds for which nobody gets the lock after this lease has expired
	note    string   // for people
	holds   []string // see holdIDs
	// connection has the plain hold if it isn't 0: see ephemeral.
	connection uint64
}

// lockOptionsBytes is what options count for in memory, beside their note.
const lockOptionsBytes = 64

func (o *lockOptions) bytes() int64 {
	if o == nil {
		return 0
	}
	n := lockOptionsBytes + int64(len(o.note))
	for _, id := range o.holds {
		n += holdBytes + int64(len(id))
	}
	return n
}

func (o *lockOptions) sessionID() uint64 {
	if o == nil {
		return 0
	}
	return o.session
}

func (o *lockOptions) delayMicros() int64 {
	if o == nil {
		return 0
	}
	return o.delay
}

func (o *lockOptions) noteText() string {
	if o == nil {
		return ""
	}
	return o.note
}

func (o *lockOptions) connectionID() uint64 {
	if o == nil {
		return 0
	}
	return o.connection
}

// withoutSession returns the options for a lock that gets a lease of its own.
func (o *lockOptions) withoutSession() *lockOptions {
	if o.sessionID() == 0 {
		return o
	}
	fresh := *o
	fresh.session = 0
	return fresh.orNil()
}

// orNil returns o, or nil if no option is set.
func (o lockOptions) orNil() *lockOptions {
	if o.session == 0 && o.delay == 0 && o.note == "" && o.holds == nil && o.connection == 0 {
		return nil
	}
	return &o
}

// delayAfter returns when the delay ends that follows a lease, 0 if none does.
func (o *lockOptions) delayAfter(end int64) int64 {
	d := o.delayMicros()
	if d == 0 || end > never-1-d {
		return 0
	}
	return end + d
}

func (o *lockOptions) write(sw *snapshotWriter) {
	sw.flag(o != nil)
	if o != nil {
		sw.uint(o.session)
		sw.int(o.delay)
		sw.text(o.note)
		if sw.format >= byte(rule.HoldsNamed) {
			sw.texts(o.holds)
			sw.uint(o.connection)
		}
	}
}

// readLockOptions reads what write wrote. It requires that the sessions have been read.
func (s *State) readLockOptions(sr *snapshotReader) *lockOptions {
	if sr.uint() == 0 {
		return nil
	}
	o := &lockOptions{session: sr.uint(), delay: sr.int(), note: sr.text()}
	if s.format >= byte(rule.HoldsNamed) {
		o.holds, o.connection = sr.texts(), sr.uint()
	}
	if _, found := slices.BinarySearch(sr.sessions, o.session); o.session != 0 && !found {
		sr.reject(fmt.Sprintf("its session %d does not exist", o.session))
	}
	if o.delay < 0 {
		sr.reject("its delay is negative")
	}
	return o
}
