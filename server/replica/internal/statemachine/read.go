package statemachine

import (
	"context"
	"fmt"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
)

const (
	// quickRead is what a read may cost under the machine's lock, some 2 ms. A slower one is answered from a copy of the state.
	quickRead = 1 << 18
	// slowReadsMax is how many slow reads are answered at a time: the processors are needed for the log, too.
	slowReadsMax = 1
)

// NoRoomError is returned for an answer that was dropped because the budget of replies had no room for it.
type NoRoomError struct{ Size int64 }

func (e *NoRoomError) Error() string {
	return fmt.Sprintf("replica: no room for a reply of %d bytes", e.Size)
}

// Read answers reads from the present state, as many as the share has room for. It takes the lock for each of them, and for
// no longer than quickRead, so that a client's long pipeline doesn't hold up the entries. A read that can't be answered before
// ctx ends is deferred. The error is a *NoRoomError if there is no room for the first answer.
func (m *Machine) Read(ctx context.Context, client *fsm.Client, cmds []fsm.Command, at fsm.At, share *memory.Share) ([]fsm.Answer, error) {
	defer share.Trim()
	out := make([]fsm.Answer, 0, len(cmds))
	for i := range cmds {
		var a fsm.Answer
		quick := false
		m.View(func(s *fsm.State) { a, quick = s.ReadWithin(&cmds[i], client, at, quickRead) })
		size, fits := memory.OfAnswer(&a), false
		if quick {
			fits = share.Reserve(size)
		} else {
			a, size, fits = m.readSlowly(ctx, client, &cmds[i], at, share)
		}
		switch {
		case fits:
			out = append(out, a)
		case i == 0:
			return nil, &NoRoomError{size}
		}
		if !fits || share.Full() {
			break
		}
	}
	return out, nil
}

// readSlowly answers a read from a copy of the state, while entries are applied. The answer is in the share before the next
// slow read begins.
func (m *Machine) readSlowly(ctx context.Context, client *fsm.Client, cmd *fsm.Command, at fsm.At, share *memory.Share) (fsm.Answer, int64, bool) {
	ctx, cancel := context.WithTimeout(ctx, m.ReadTimeout)
	defer cancel()
	select {
	case m.slowReads <- struct{}{}:
		defer func() { <-m.slowReads }()
	case <-ctx.Done():
		return fsm.Answer{Value: fsm.ErrDeferred}, 0, true
	}
	if ctx.Err() != nil {
		return fsm.Answer{Value: fsm.ErrDeferred}, 0, true
	}
	m.mu.Lock()
	s := m.state.ReadCopy()
	m.mu.Unlock()
	a := s.Read(cmd, client, at)
	size := memory.OfAnswer(&a)
	return a, size, share.Reserve(size)
}

// OnlyReads returns true if Read can answer the commands: none of them writes, is a script or has a tag. version is the newest one of an
// entry so far. A command that came with a later one isn't sent as a read, since an older leader would take it for a broken message.
func OnlyReads(cmds []fsm.Command, version byte) bool {
	for i := range cmds {
		if cmds[i].Exec != nil || cmds[i].Tag != nil || len(cmds[i].Args) == 0 {
			return false
		}
		spec := fsm.Find(cmds[i].Args[0])
		if spec == nil || spec.Where != fsm.StateMachine || !spec.Has(fsm.Read) || spec.Has(fsm.Write) || spec.Has(fsm.Script) || !spec.KnownTo(version) {
			return false
		}
	}
	return true
}
