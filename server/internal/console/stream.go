package console

import (
	"bytes"
	"context"
	"encoding/json"
	"html/template"
	"net/http"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

// update is what an open page gets.
type update struct {
	Version string                   `json:"version"`         // of the node: another one may write other pages
	Parts   map[string]template.HTML `json:"parts,omitempty"` // by id, those that have changed
}

// stream sends an open page its parts, and again those that change, until the browser leaves. Pages beyond StreamsMax get one update, and
// ask again.
func (c *Console) stream(w http.ResponseWriter, r *http.Request, q *query) {
	lasting := false
	select {
	case c.streams <- struct{}{}:
		lasting = true
		defer func() { <-c.streams }()
	default:
	}
	c.cfg.Listening(1)
	defer c.cfg.Listening(-1)
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold updates back until its buffer is full
	s := &stream{to: w, control: http.NewResponseController(w), sent: map[string]template.HTML{}}
	_ = s.control.SetReadDeadline(time.Time{}) // the request is read; without a deadline there is none to lift
	for {
		event := c.cfg.Events.NextLockEvent()
		p := c.read(r.Context(), q)
		if err := s.send(p); err != nil || !lasting || q.view.still {
			return
		}
		pause := p.List.pause()
		for ; pause > refreshMax; pause -= refreshMax {
			if !await(r.Context(), nil, refreshMax) || s.update(p.Version, nil) != nil {
				return
			}
		}
		if !await(r.Context(), event, pause) {
			return
		}
		v, refused := c.admit(r) // the user may have lost rights
		c = c.as(v)
		if refused != nil || !c.maySelect(q.DB) {
			return
		}
	}
}

// await waits for an event, and for refreshMax without one, but at least for pause. It returns false if ctx ends.
func await(ctx context.Context, event <-chan struct{}, pause time.Duration) bool {
	most := time.After(max(pause, refreshMax))
	if !sleep.For(pause, ctx.Done()) {
		return false
	}
	select {
	case <-event:
	case <-most:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// stream is the connection to an open page.
type stream struct {
	to      http.ResponseWriter
	control *http.ResponseController
	sent    map[string]template.HTML // the parts as the page has them
}

// send sends the parts that have changed.
func (s *stream) send(p *page) error {
	changed := map[string]template.HTML{}
	for _, name := range p.view.parts {
		part, err := p.part(name)
		if err != nil {
			return err
		}
		if s.sent[name] != part {
			changed[name], s.sent[name] = part, part
		}
	}
	return s.update(p.Version, changed)
}

// update sends parts. Without any it tells the page that the node still answers, and finds out whether the browser is still there.
func (s *stream) update(version string, parts map[string]template.HTML) error {
	var out bytes.Buffer
	out.WriteString("data: ")
	encoder := json.NewEncoder(&out) // writes one line, and the end of it
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(update{version, parts}); err != nil {
		return err
	}
	out.WriteByte('\n')
	_ = s.control.SetWriteDeadline(time.Now().Add(streamWriteTimeout)) // without one, the server's own is in force
	if _, err := s.to.Write(out.Bytes()); err != nil {
		return err
	}
	return s.control.Flush()
}
