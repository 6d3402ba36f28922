package lobby

import (
	"container/list"
	"io"
	"sync"
)

// Lobby has room for so many guests. It is safe for concurrent use.
type Lobby struct {
	mu      sync.Mutex
	changed sync.Cond // a guest has left, or become silent again
	most    int
	guests  int
	silent  list.List // of *Guest, the one that has been silent for longest first
}

// Guest is a connection in the lobby.
type Guest struct {
	lobby *Lobby
	conn  io.Closer
	place *list.Element // in silent, nil while it is attended to
	gone  bool
}

// New makes a Lobby for at most that many guests.
func New(most int) *Lobby {
	l := &Lobby{most: most}
	l.changed.L = &l.mu
	return l
}

// Enter lets a connection in. When the lobby is full, the one that has been silent for longest is
// closed for it; when all are attended to, Enter waits. The guest leaves by Leave, also after it was closed.
func (l *Lobby) Enter(conn io.Closer) *Guest {
	l.mu.Lock()
	for l.guests >= l.most && l.silent.Len() == 0 {
		l.changed.Wait()
	}
	var oldest *Guest
	if l.guests >= l.most {
		oldest = l.silent.Front().Value.(*Guest)
		oldest.leave()
	}
	l.guests++
	g := &Guest{lobby: l, conn: conn}
	g.place = l.silent.PushBack(g)
	l.mu.Unlock()
	if oldest != nil {
		oldest.conn.Close()
	}
	return g
}

// Attend marks the connection as active, so that the lobby doesn't evict it for a new one until Dismiss. It returns false if the
// connection is already gone.
func (g *Guest) Attend() bool {
	g.lobby.mu.Lock()
	defer g.lobby.mu.Unlock()
	if g.place != nil {
		g.lobby.silent.Remove(g.place)
		g.place = nil
	}
	return !g.gone
}

// Dismiss marks the connection as idle again, so that the lobby may evict it.
func (g *Guest) Dismiss() {
	g.lobby.mu.Lock()
	defer g.lobby.mu.Unlock()
	if !g.gone && g.place == nil {
		g.place = g.lobby.silent.PushBack(g)
		g.lobby.changed.Broadcast()
	}
}

// Leave gives the guest's place to others. It may be called more than once.
func (g *Guest) Leave() {
	g.lobby.mu.Lock()
	defer g.lobby.mu.Unlock()
	g.leave()
}

// leave is Leave with the lock held.
func (g *Guest) leave() {
	if g.gone {
		return
	}
	if g.place != nil {
		g.lobby.silent.Remove(g.place)
		g.place = nil
	}
	g.gone = true
	g.lobby.guests--
	g.lobby.changed.Broadcast()
}
