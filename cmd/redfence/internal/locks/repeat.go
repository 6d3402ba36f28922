package locks

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/internal/sleep"
)

const (
	intervalDefault = 2 * time.Second
	intervalMin     = 100 * time.Millisecond
)

// repeater refreshes the output of a command at intervals.
type repeater struct {
	interval time.Duration
	// backoff is the minimum pause after a refresh, as a multiple of the time that it took; 0 for no minimum.
	backoff int
	count   int  // of refreshes, 0 for no limit
	lines   bool // the output is for programs: it is appended in a terminal, too
}

// pause returns the time to wait after a refresh that took this long.
func (r *repeater) pause(took time.Duration) time.Duration {
	return max(r.interval-took, time.Duration(r.backoff)*took)
}

func checkInterval(interval time.Duration) error {
	if interval < intervalMin {
		return exit.Usagef("--interval %v: must be at least %v", interval, intervalMin)
	}
	return nil
}

// show shows what write writes until ctx ends. On a terminal each output replaces the previous one, write gets the size of the terminal, and after
// an error show shows the error and tries again. Elsewhere the size is 0, and an error ends it.
func (r *repeater) show(ctx context.Context, out io.Writer, write func(w io.Writer, columns, lines int) error) error {
	screen := terminal.NewScreen(out)
	live := screen.Live() && !r.lines
	defer screen.Close()
	for n := 1; ; n++ {
		began := time.Now()
		var text bytes.Buffer
		columns, lines := 0, 0
		if live {
			columns, lines = terminal.Size(out)
		}
		err := write(&text, columns, lines)
		took := time.Since(began)
		pause := r.pause(took)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && (!live || exit.StatusOf(err) == exit.Usage):
			return err
		case err != nil:
			pause = r.interval
			text.Reset()
			why := terminal.Wrap(printable.Lines(fmt.Sprintf("%s  %v", began.Format(time.TimeOnly), err)), columns)
			fmt.Fprintf(&text, "%s\n\nRetrying; press q or Ctrl-C to exit.\n", why)
		}
		if r.lines {
			_, err = out.Write(text.Bytes())
		} else {
			err = screen.Show(text.String())
		}
		if err != nil || n == r.count {
			return err
		}
		sleep.For(pause, ctx.Done())
		if ctx.Err() != nil {
			return nil
		}
	}
}
