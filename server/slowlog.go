package server

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
)

// slowLog has the last slow commands of the front end, and the last slow batches: their time
// is from when they are sent to the state machine until they are answered. A batch is shown by
// its first command. It is safe for concurrent use.
type slowLog struct {
	mu     sync.Mutex
	ring   [SlowLogMax]slowEntry // an entry is at its id modulo the length
	length int
	lastID int64
}

type slowEntry struct {
	id   int64
	at   time.Time
	took time.Duration
	args []string
	addr string
	name string
}

func (l *slowLog) init() { l.lastID = -1 }

// note adds a command, or a batch by its first command, if it was slow.
func (l *slowLog) note(c *connection, args []string, took time.Duration) {
	limit := c.server.settings.slowMicros.Load()
	if limit < 0 || took.Microseconds() < limit {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastID++
	// Under load many batches are slow: the memory of the oldest entry is used again.
	e := l.at(0)
	e.id, e.at, e.took, e.addr, e.name = l.lastID, time.Now(), took, c.addr, c.name
	e.args = slowArgs(e.args[:0], args)
	l.length = min(l.length+1, int(c.server.settings.slowMax.Load()))
}

// at returns the entry before which age newer ones were added. The lock is held.
func (l *slowLog) at(age int) *slowEntry {
	return &l.ring[(l.lastID-int64(age))%SlowLogMax]
}

// slowArgs appends a command to out, shortened as Redis does.
func slowArgs(out, args []string) []string {
	shown := args
	if len(args) > SlowLogArgsMax {
		shown = args[:SlowLogArgsMax-1]
	}
	for _, a := range shown {
		if len(a) > SlowLogArgMax {
			a = fmt.Sprintf("%s... (%d more bytes)", a[:SlowLogArgMax], len(a)-SlowLogArgMax)
		} else {
			a = strings.Clone(a) // it is a part of all that was read with it
		}
		out = append(out, a)
	}
	if len(args) > len(shown) {
		out = append(out, fmt.Sprintf("... (%d more arguments)", len(args)-len(shown)))
	}
	return out
}

func slowlogGet(c *connection, args []string) reply.Value {
	count := int64(10)
	if len(args) > 3 {
		return errs.Subcommand(args)
	}
	if len(args) == 3 {
		n, ok := fsm.ParseInt(args[2])
		if !ok || n < -1 {
			return reply.Err("ERR count should be greater than or equal to -1")
		}
		count = n
	}
	l := &c.server.slow
	l.mu.Lock()
	defer l.mu.Unlock()
	if count < 0 || count > int64(l.length) {
		count = int64(l.length)
	}
	out := make([]reply.Value, 0, count)
	for i := range int(count) {
		e := l.at(i)
		out = append(out, reply.List(
			reply.Integer(e.id), reply.Integer(e.at.Unix()), reply.Integer(e.took.Microseconds()),
			reply.Strings(e.args), reply.String(e.addr), reply.String(e.name)))
	}
	return reply.List(out...)
}

func slowlogLen(c *connection, _ []string) reply.Value {
	l := &c.server.slow
	l.mu.Lock()
	defer l.mu.Unlock()
	return reply.Integer(int64(l.length))
}

func slowlogReset(c *connection, _ []string) reply.Value {
	l := &c.server.slow
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ring, l.length = [SlowLogMax]slowEntry{}, 0
	return reply.OK
}
