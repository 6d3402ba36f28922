package server

import (
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/relay"
)

// beats is the state of the Beat frames of a connection. They let a proxy tell a busy node from a link that loses its packets.
type beats struct {
	mu     sync.Mutex
	timer  *time.Timer
	pause  time.Duration // until the next frame; 0 while the node isn't busy with a round
	tag    fsm.Tag       // of the round, once it is its turn
	placed bool          // commands of the round have been answered
}

// beginRound begins the round that the proxy has announced.
func (c *connection) beginRound() {
	r := &c.relay
	r.inRound, r.number = true, 0
	r.beats.reset(fsm.Tag{})
	c.startBeats()
	c.awaitTurn()
	if !c.closing.Dropped() {
		c.startBeats() // the next one passes the turn
		r.beats.reset(r.round.Tag)
	}
}

func (b *beats) reset(tag fsm.Tag) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tag, b.placed = tag, false
}

// startBeats sends Beat frames until stopBeats, if the connection is in a round.
func (c *connection) startBeats() {
	b := &c.relay.beats
	if !c.relay.inRound {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pause = relay.BeatMin
	if b.timer == nil {
		b.timer = time.AfterFunc(b.pause, c.beat)
	} else {
		b.timer.Reset(b.pause)
	}
}

func (c *connection) stopBeats() {
	b := &c.relay.beats
	if b.timer == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pause = 0
	b.timer.Stop()
}

// notePlaced records that commands of the round have been answered.
func (c *connection) notePlaced() {
	if b := &c.relay.beats; b.timer != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.placed = true
	}
}

// beat sends a frame. A round that is still busy by then, such as a long pipeline, passes its turn.
func (c *connection) beat() {
	b := &c.relay.beats
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.pause == 0 {
		return
	}
	payload := ""
	if b.placed {
		payload = relay.Placed
	}
	c.server.passTurn(&b.tag)
	c.conn.StartPushes()
	if c.conn.Push(relay.AppendFrame(nil, relay.Beat, payload)) {
		b.pause = min(2*b.pause, relay.BeatMax)
		b.timer.Reset(b.pause)
	}
}
