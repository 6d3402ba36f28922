package lobby_test

import (
	"testing"
	"testing/synctest"

	"github.com/redfence/redfence/internal/lobby"
	"github.com/redfence/redfence/tests/bubble"
)

type conn struct{ closed bool }

func (c *conn) Close() error {
	c.closed = true
	return nil
}

// TestTheSilentGo: whoever says nothing makes room for the next one, and those who are
// attended to stay.
func TestTheSilentGo(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := lobby.New(2)
		first, second, third, fourth := &conn{}, &conn{}, &conn{}, &conn{}
		busy := l.Enter(first)
		busy.Attend()
		silent := l.Enter(second)
		last := l.Enter(third)
		if first.closed || !second.closed || third.closed {
			t.Errorf("closed: %v %v %v, want only the silent one", first.closed, second.closed, third.closed)
		}
		if silent.Attend() {
			t.Error("a connection that was closed is attended to")
		}
		silent.Leave() // no place becomes free by that
		last.Attend()
		entered := make(chan *lobby.Guest, 1)
		go func() { entered <- l.Enter(fourth) }()
		synctest.Wait()
		if len(entered) != 0 {
			t.Error("there is room for more than two")
		}
		busy.Dismiss()
		synctest.Wait()
		if len(entered) != 1 || !first.closed || third.closed {
			t.Errorf("the next one is in: %v; closed: %v %v", len(entered) == 1, first.closed, third.closed)
		}
	})
}
