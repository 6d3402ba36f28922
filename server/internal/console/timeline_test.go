package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/origin"
)

// parseEvents returns events, the newest first, from lines of "second name token held flags". Those of second 0 have no time.
func parseEvents(t *testing.T, text string) (events []lockEvent) {
	t.Helper()
	for line := range strings.SplitSeq(text, "; ") {
		var e lockEvent
		if _, err := fmt.Sscan(line, &e.Place.Index, &e.Name, &e.Token, &e.Held); err != nil {
			t.Fatal(line, err)
		}
		e.At, e.Held = time.Duration(e.Place.Index)*time.Second, e.Held*1e6
		e.Wall = e.At.Microseconds()
		e.Shared, e.Gap = strings.Contains(line, "shared"), strings.Contains(line, "gap")
		if !strings.Contains(line, "bare") {
			e.Holder = &fsm.Client{Name: "worker"}
		}
		events = append(events, e)
	}
	slices.Reverse(events)
	return events
}

// TestTimeline checks the outcome and the bar of each holder, at second 10. A row is "token outcome x+width".
func TestTimeline(t *testing.T) {
	console := New(Config{Origin: origin.Decode})
	holding := func(token uint64, held time.Duration) *lockView {
		return &lockView{Grants: []grantView{{token: token, held: held}}}
	}
	for _, c := range []struct {
		name, events string
		current      *lockView
		want         string
	}{
		{"each end", "5 grant 1 0; 6 release 1 1; 6 grant 2 0; 8 expire 2 2; 9 grant 3 0", holding(3, time.Second),
			"3 holding 800+200, 2 lease expired 200+400, 1 released 0+200"},
		{"grant older than the history", "8 expire 1 8", nil, "1 lease expired 0+800"},
		{"holder older than the history", "5 grant 7 0 shared; 6 release 7 1", holding(1, 10*time.Second), "1 holding 0+1000, 7 released 500+100"},
		{"break", "5 grant 1 0; 6 break 0 1", nil, "1 broken 0+200"},
		{"break of a grant older than the history", "5 break 0 5", nil, " broken 0+500"},
		{"break of several holders", "5 grant 1 0 shared; 6 grant 2 0 shared; 7 break 0 0 bare", nil, "2 broken 200+200, 1 broken 0+400"},
		{"overwritten", "5 grant 1 0; 6 grant 2 0; 7 flush 0 0 bare", nil, "2 flushed 200+200, 1 overwritten 0+200"},
		{"flush of another keyspace", "5 grant 1 0; 6 flush 0 0 bare", holding(1, 5*time.Second), "1 holding 0+1000"},
		{"missing events", "5 grant 1 0 gap; 6 grant 2 0; 7 release 2 1", nil, "2 released 200+200, 1 end unknown 0+6"},
		{"break after missing events", "5 grant 1 0 gap; 8 break 0 1", nil, " broken 400+200, 1 end unknown 0+6"},
		{"without times", "0 grant 1 0; 0 release 1 3; 0 grant 2 0; 5 expire 2 5", nil, "2 lease expired 0+500, 1 released 0+0"},
		{"end from the leader", "5 grant 1 0; 0 release 1 0 bare", nil, "1 released 0+6"},
		{"granted after the read", "10 grant 1 0", nil, "1 holding 994+6"},
		{"released after the read", "5 grant 1 0; 10 release 1 5", holding(1, 5*time.Second), "1 released 0+1000"},
	} {
		clock := eventClock{now: 10 * time.Second, wall: time.Unix(10, 0)}
		var rows []string
		for _, r := range viewTimeline(findTenures(console.viewHolder, parseEvents(t, c.events), c.current, clock.now-time.Millisecond, clock), clock).Rows {
			rows = append(rows, fmt.Sprintf("%s %s %d+%d", r.Token, r.Outcome.Text, r.X, r.Width))
		}
		if got := strings.Join(rows, ", "); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}
