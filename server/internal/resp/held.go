package resp

import (
	"sync"
	"sync/atomic"
)

// userReserve is how many bytes of InputHeld, and of OutputHeld, the connections of a user may hold while other users have filled them.
const userReserve = 2 << 20

// userTotals is the part of Totals that the connections of one user hold.
type userTotals struct {
	name          string
	conns         int // guarded by userTable.mu
	input, output atomic.Int64
}

// userTable has the totals of the users that have connections.
type userTable struct {
	mu     sync.Mutex
	byName *map[string]*userTotals // a pointer, so that Totals stays comparable
}

// join returns the totals of a user for one more connection.
func (t *userTable) join(name string) *userTotals {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName == nil {
		t.byName = &map[string]*userTotals{}
	}
	u := (*t.byName)[name]
	if u == nil {
		u = &userTotals{name: name}
		(*t.byName)[name] = u
	}
	u.conns++
	return u
}

// leave undoes join.
func (t *userTable) leave(u *userTotals) {
	t.mu.Lock()
	defer t.mu.Unlock()
	u.conns--
	if u.conns == 0 {
		delete(*t.byName, u.name)
	}
}

// holding counts the bytes that one connection holds of a kind of buffer, for the node and for its user. One goroutine at a time may use it.
type holding struct {
	bytes      int64
	node, user *atomic.Int64
}

func (h *holding) add(n int64) {
	if n != 0 {
		h.bytes += n
		h.node.Add(n)
		h.user.Add(n)
	}
}

// fits reports whether n more bytes are within a limit for the node, or within the reserve of the user.
func (h *holding) fits(n, limit int64) bool {
	return h.node.Load()+n <= limit || h.user.Load()+n <= min(userReserve, limit/2)
}

// moveTo counts the bytes for another user.
func (h *holding) moveTo(user *atomic.Int64) {
	h.user.Add(-h.bytes)
	user.Add(h.bytes)
	h.user = user
}

// SetUser says for which user the connection's buffers count, at first "". Only the owner may call it.
func (c *Conn) SetUser(name string) {
	if name == c.user.name {
		return
	}
	before := c.user
	c.user = c.cfg.Totals.users.join(name)
	c.requests.held.moveTo(&c.user.input)
	c.replies.mu.Lock()
	c.replies.held.moveTo(&c.user.output)
	c.replies.mu.Unlock()
	c.cfg.Totals.users.leave(before)
}

// Reserve counts n more bytes in Totals.InputHeld that the owner keeps for the connection. It returns false if there is no room.
func (c *Conn) Reserve(n int) bool {
	if !c.requests.held.fits(int64(n), c.cfg.Totals.InputMax()) {
		return false
	}
	c.requests.held.add(int64(n))
	return true
}

// Unreserve frees n bytes of Reserve.
func (c *Conn) Unreserve(n int) { c.requests.held.add(-int64(n)) }
