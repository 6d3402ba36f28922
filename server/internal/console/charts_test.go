package console

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// The charts have an hour, the newest value at the right edge, and rates instead of counters.
func TestCharts(t *testing.T) {
	h, at := &history{}, time.Unix(0, 0)
	h.add(at, Totals{Grants: 1000}, gauges{})
	if h.views() != nil {
		t.Error("there is a chart without a rate")
	}
	for i := range 2 * chartMoments {
		at = at.Add(chartStep)
		h.add(at, Totals{Grants: 1000 + 50*int64(i+1), Requests: uint64(i), RequestTime: time.Duration(i) * 2 * time.Millisecond}, gauges{keys: i, waiting: 3, memory: 5e6})
	}
	views := h.views()
	for i, want := range []struct{ now, most string }{{"5", "5"}, {"719", "719"}, {"3", "3"}, {"0", "0"}, {"2.00 ms", "2.00 ms"}, {"5.0 MB", "5.0 MB"}} {
		if v := views[i]; v.Now != want.now || v.Most != want.most || v.Since != "60 min ago" {
			t.Errorf("%s: now %s, most %s, since %s", v.Title, v.Now, v.Most, v.Since)
		}
	}
	points := strings.Fields(strings.TrimPrefix(views[1].Line, "M"))
	if len(points) != 2*chartMoments || points[0] != "1" || points[len(points)-2] != strconv.Itoa(chartMoments) || points[len(points)-1] != "2.0" {
		t.Errorf("the line has %d numbers, from %v to %v", len(points), points[:2], points[len(points)-2:])
	}
	if !regexp.MustCompile(`^M1 60 L[0-9. ]+ L360 60 Z$`).MatchString(views[1].Area) {
		t.Error(views[1].Area)
	}
	h.add(at.Add(chartStep), Totals{}, gauges{}) // CONFIG RESETSTAT
	if now := h.views()[0].Now; now != "0" {
		t.Errorf("after a reset %s a second", now)
	}
}
