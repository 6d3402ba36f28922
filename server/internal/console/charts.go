package console

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

// Totals are counters since the start of the node.
type Totals struct {
	Grants, Commands int64
	Requests         uint64        // pipelines of commands that the state machine has answered
	RequestTime      time.Duration // of all of them
}

// moment has the values of the charts at one time.
type moment struct {
	at     time.Time
	values [len(charts)]float64
}

// charts describes the charts, in the order of a moment's values.
var charts = [...]struct {
	title string
	unit  func(float64) string
}{
	{"Grants per second", plainNumber},
	{"Keys", plainNumber},
	{"Queued or blocked clients", plainNumber},
	{"Commands per second, this node", plainNumber},
	{"Mean request latency, this node", milliseconds},
	{"Data size in memory", func(x float64) string { return size(int64(x)) }},
}

// history has the moments of the last hour. It may be used from any goroutine.
type history struct {
	mu      sync.Mutex
	moments []moment
	last    Totals
	lastAt  time.Time
}

// Record takes the values of the charts, every chartStep until ctx ends.
func (c *Console) Record(ctx context.Context) {
	tick := time.NewTicker(chartStep)
	defer tick.Stop()
	for {
		st := c.cfg.Backend.Status()
		keys := 0
		if len(st.Keys) > 0 {
			keys = st.Keys[0] + slices.Max(append(st.Keys[1:], 0)) // a lock of the seats is on most of them
		}
		c.history.add(time.Now(), c.cfg.Totals(), gauges{keys, st.Waiting, st.Memory})
		if !sleep.Until(tick.C, ctx.Done()) {
			return
		}
	}
}

// gauges are values that aren't rates.
type gauges struct {
	keys, waiting int
	memory        int64
}

// add adds a moment. Rates are those since the moment before, so the first call only begins to count. Counters that were reset begin at zero.
func (h *history) add(now time.Time, t Totals, g gauges) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before, passed := h.last, now.Sub(h.lastAt).Seconds()
	first := h.lastAt.IsZero()
	h.last, h.lastAt = t, now
	if first || passed <= 0 {
		return
	}
	m := moment{at: now}
	m.values = [...]float64{
		float64(max(0, t.Grants-before.Grants)) / passed, float64(g.keys), float64(g.waiting), float64(max(0, t.Commands-before.Commands)) / passed, 0, float64(g.memory),
	}
	if t.Requests > before.Requests {
		m.values[4] = (t.RequestTime - before.RequestTime).Seconds() * 1000 / float64(t.Requests-before.Requests)
	}
	h.moments = append(h.moments, m)
	if len(h.moments) > chartMoments {
		h.moments = append([]moment{}, h.moments[1:]...)
	}
}

// chartView is a chart of the last hour.
type chartView struct {
	Title, Now, Most string
	Line, Area       string // of an SVG path, in a box of chartWidth by chartHeight
	Width, Height    int
	Since            string // the time at the left edge
}

// views draws the charts.
func (h *history) views() (views []chartView) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.moments) == 0 {
		return nil
	}
	width := max(chartLeast, len(h.moments))
	for n, chart := range charts {
		v := chartView{Title: chart.title, Now: chart.unit(h.moments[len(h.moments)-1].values[n]), Width: width, Height: chartHeight}
		v.Since = fmt.Sprintf("%d min ago", int((time.Duration(width) * chartStep).Minutes()))
		most := 0.0
		for _, m := range h.moments {
			most = max(most, m.values[n])
		}
		v.Most = chart.unit(most)
		v.Line, v.Area = h.draw(n, width, most)
		views = append(views, v)
	}
	return views
}

// draw returns the path of a chart's line and that of the area below it. The last moment is at the right edge.
func (h *history) draw(chart, width int, most float64) (line, area string) {
	var b strings.Builder
	last := h.moments[len(h.moments)-1].at
	x := func(m *moment) int {
		return max(0, width-int(math.Round(last.Sub(m.at).Seconds()/chartStep.Seconds())))
	}
	for i := range h.moments {
		m := &h.moments[i]
		y := float64(chartHeight)
		if most > 0 {
			y -= m.values[chart] / most * (chartHeight - 2)
		}
		fmt.Fprintf(&b, "%d %.1f ", x(m), y)
	}
	points := strings.TrimSpace(b.String())
	return "M" + points, fmt.Sprintf("M%d %d L%s L%d %d Z", x(&h.moments[0]), chartHeight, points, width, chartHeight)
}

// plainNumber returns a number with as many digits as a person needs.
func plainNumber(x float64) string {
	if x < 10 && x != math.Trunc(x) {
		return fmt.Sprintf("%.1f", x)
	}
	return grouped(int64(math.Round(x)))
}

func milliseconds(x float64) string {
	if x > 0 && x < 10 {
		return fmt.Sprintf("%.2f ms", x)
	}
	return grouped(int64(math.Round(x))) + " ms"
}
