package memory

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// ErrFull is returned when there was no room for a reply in time, because clients of this node read too slowly.
var ErrFull = errors.New("replica: replies wait for clients to read them; not executed")

// waitMax is how long a caller waits for room.
const waitMax = 5 * time.Second

// userReserve is how many bytes of replies a user may hold while other users have filled the budget.
const userReserve = 2 << 20

// Budget limits the bytes of the replies that are made and not yet written, so that a client that asks for much and
// reads slowly does not take the memory of the others. It is safe for concurrent use.
//
// A caller that makes a reply reserves room for it in a Share. Without room it drops the reply, waits for its turn while
// it holds nothing, and makes the reply again. The reply to a write can't be made again: it is charged even beyond the
// limit, and the node proposes no more commands with large replies until there is room. A user that holds little
// gets room at once, also beyond the limit.
//
// With the default limit and a hash of 500,000 fields (180 MB), a node took 435 MB for 200 HGETALL in one pipeline that was read
// slowly. It took 1.1 GB for one HGETALL each from 60 clients that read nothing.
type Budget struct {
	mu      sync.Mutex
	limit   int64
	used    int64
	byUser  map[string]int64 // of used, without zeros
	waiting []*waiter        // in the order in which they asked
	onRoom  func()           // nil if nothing is to be called
}

type waiter struct {
	user    string
	size    int64
	granted chan struct{}
}

// NewBudget returns a budget of limit bytes.
func NewBudget(limit int64) *Budget { return &Budget{limit: limit, byUser: map[string]int64{}} }

// Used returns how many bytes are reserved or charged.
func (b *Budget) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// Full returns true if there is no room, or if callers wait for it. A caller that holds a share and can't go on should
// release it then.
func (b *Budget) Full() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used >= b.limit || len(b.waiting) > 0
}

// Exhausted returns true if there is no room at all.
func (b *Budget) Exhausted() bool { return b.Used() >= b.limit }

// HasReserve returns true if a user holds so little that it gets room also while the budget is exhausted.
func (b *Budget) HasReserve(user string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.hasReserveLocked(user, 0)
}

func (b *Budget) hasReserveLocked(user string, size int64) bool {
	return b.byUser[user]+size <= min(userReserve, b.limit/8)
}

// fitsLocked returns true if a user gets size bytes without waiting.
func (b *Budget) fitsLocked(user string, size int64) bool {
	return len(b.waiting) == 0 && b.used+size <= b.limit || b.hasReserveLocked(user, size)
}

// addLocked counts size more bytes for a user.
func (b *Budget) addLocked(user string, size int64) {
	b.used += size
	b.byUser[user] += size
	if b.byUser[user] == 0 {
		delete(b.byUser, user)
	}
}

// HalfUsed returns true if at least half of the limit is in use.
func (b *Budget) HalfUsed() bool { return b.Used() >= b.limit/2 }

// OnRoom sets the function that is called whenever Exhausted or HalfUsed becomes false, or HasReserve true while Exhausted is.
func (b *Budget) OnRoom(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.onRoom = f
}

// reserve takes size bytes if they need no wait.
func (b *Budget) reserve(user string, size int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.fitsLocked(user, size) {
		return false
	}
	b.addLocked(user, size)
	return true
}

// charge takes size bytes whether or not there is room.
func (b *Budget) charge(user string, size int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addLocked(user, size)
}

// wait waits for its turn and takes size bytes, or the whole limit if that is less. It returns how many bytes it took.
func (b *Budget) wait(ctx context.Context, user string, size int64) (int64, error) {
	size = min(size, b.limit)
	b.mu.Lock()
	if b.fitsLocked(user, size) {
		b.addLocked(user, size)
		b.mu.Unlock()
		return size, nil
	}
	w := &waiter{user, size, make(chan struct{})}
	b.waiting = append(b.waiting, w)
	b.mu.Unlock()
	timer := time.NewTimer(waitMax)
	defer timer.Stop()
	err := ErrFull
	select {
	case <-w.granted:
		return size, nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-timer.C:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.waiting, w)
	if i < 0 {
		return size, nil // granted in this instant
	}
	b.waiting = slices.Delete(b.waiting, i, i+1)
	b.grantLocked()
	return 0, err
}

// release returns size bytes.
func (b *Budget) release(user string, size int64) {
	b.mu.Lock()
	before, hadReserve := b.used, b.hasReserveLocked(user, 0)
	b.addLocked(user, -size)
	b.grantLocked()
	var onRoom func()
	if before >= b.limit && b.used < b.limit || before >= b.limit/2 && b.used < b.limit/2 ||
		b.used >= b.limit && !hadReserve && b.hasReserveLocked(user, 0) {
		onRoom = b.onRoom
	}
	b.mu.Unlock()
	if onRoom != nil {
		onRoom()
	}
}

// grantLocked gives room to the callers that wait, as far as there is any.
func (b *Budget) grantLocked() {
	for len(b.waiting) > 0 && b.used+b.waiting[0].size <= b.limit {
		b.addLocked(b.waiting[0].user, b.waiting[0].size)
		close(b.waiting[0].granted)
		b.waiting = b.waiting[1:]
	}
}
