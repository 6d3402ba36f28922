package terminal

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

const (
	// progressAfter is how long work takes at least before its progress is shown, and progressEvery the time between two texts.
	progressAfter = time.Second
	progressEvery = 200 * time.Millisecond
)

// Progress shows in the last line of a terminal how far some work is. Elsewhere it shows nothing.
type Progress struct {
	out  io.Writer
	text func() string
	end  chan struct{}

	mu    sync.Mutex
	shown bool // there is a text to remove
	ended bool
}

// StartProgress shows the present text and how long the work takes already, until End.
func StartProgress(out io.Writer, text func() string) *Progress {
	p := &Progress{out: out, text: text, end: make(chan struct{})}
	if columns, _ := Size(out); columns > 0 && os.Getenv("TERM") != "dumb" {
		go p.run(time.Now())
	}
	return p
}

func (p *Progress) run(began time.Time) {
	for now := range sleep.Every(progressEvery, p.end) {
		if took := now.Sub(began); took >= progressAfter {
			p.show(fmt.Sprintf("%s, %s", p.text(), Span(took)))
		}
	}
}

func (p *Progress) show(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return
	}
	columns, _ := Size(p.out)
	p.shown = true
	fmt.Fprint(p.out, "\r"+endLine+Cut(text, columns-1))
}

// Above removes the text while f prints lines to the same terminal.
func (p *Progress) Above(f func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.remove()
	return f()
}

// remove needs p.mu.
func (p *Progress) remove() {
	if p.shown {
		fmt.Fprint(p.out, "\r"+endLine)
	}
	p.shown = false
}

// End removes the text. It may be called again.
func (p *Progress) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.remove()
	if !p.ended {
		p.ended = true
		close(p.end)
	}
}
