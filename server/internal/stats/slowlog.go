package stats

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
)

const (
	// SlowLogDefault and SlowLogMax are the default and the largest length of the slow log.
	SlowLogDefault, SlowLogMax = 128, 1024
	// SlowLogArgsMax and SlowLogArgMax bound the number and the length of an entry's arguments.
	SlowLogArgsMax, SlowLogArgMax = 32, 128
)

// SlowLog has the last slow commands of the front end, and the last slow batches: their time
// is from when they are sent to the state machine until they are answered. A batch is shown by
// its first command. It is safe for concurrent use.
type SlowLog struct {
	mu     sync.Mutex
	ring   [SlowLogMax]slowEntry // an entry is at its id modulo the length
	length int
	lastID int64

	Micros atomic.Int64 // slowlog-log-slower-than; negative logs nothing
	MaxLen atomic.Int64 // slowlog-max-len
}

type slowEntry struct {
	id   int64
	at   time.Time
	took time.Duration
	args []string
	addr string
	name string
}

// Note adds a command, or a batch by its first command, if it was slow.
func (l *SlowLog) Note(args []string, addr, name string, took time.Duration) {
	limit := l.Micros.Load()
	if limit < 0 || took.Microseconds() < limit {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastID++
	// Under load many batches are slow: the memory of the oldest entry is used again.
	e := l.at(0)
	e.id, e.at, e.took, e.addr, e.name = l.lastID, time.Now(), took, addr, name
	e.args = slowArgs(e.args[:0], args)
	l.length = min(l.length+1, int(l.MaxLen.Load()))
}

// at returns an entry by its age, 0 for the newest. The lock is held.
func (l *SlowLog) at(age int) *slowEntry {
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
			a = strings.Clone(a) // it shares memory with its pipeline
		}
		out = append(out, a)
	}
	if len(args) > len(shown) {
		out = append(out, fmt.Sprintf("... (%d more arguments)", len(args)-len(shown)))
	}
	return out
}

// Get executes SLOWLOG GET.
func (l *SlowLog) Get(args []string) reply.Value {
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

// Len executes SLOWLOG LEN.
func (l *SlowLog) Len(_ []string) reply.Value {
	l.mu.Lock()
	defer l.mu.Unlock()
	return reply.Integer(int64(l.length))
}

// Reset executes SLOWLOG RESET.
func (l *SlowLog) Reset(_ []string) reply.Value {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ring, l.length = [SlowLogMax]slowEntry{}, 0
	return reply.OK
}
