package health

import (
	"testing"
	"time"
)

const ms, s = time.Millisecond, time.Second

func TestTimeouts(t *testing.T) {
	for name, c := range map[string]struct {
		steps []Observation // after one in term 5
		want  Timeouts
	}{
		"fast disk":                 {[]Observation{{Term: 5}}, Timeouts{300 * ms, 300 * ms, 0, 0}},
		"slow disk":                 {[]Observation{{Term: 5, Fsync: 150 * ms}}, Timeouts{300 * ms, 1200 * ms, 900 * ms, 0}},
		"a voter waits":             {[]Observation{{Term: 6, Fsync: 150 * ms}}, Timeouts{600 * ms, 1200 * ms, 900 * ms, 0}},
		"but not for a leader":      {[]Observation{{Term: 6, Fsync: 150 * ms, Leader: "n1"}}, Timeouts{300 * ms, 1200 * ms, 900 * ms, 0}},
		"the slowest vote counts":   {[]Observation{{Term: 6, Event: Event{Vote: 500 * ms}}, {Term: 6, Event: Event{Vote: ms}}}, Timeouts{800 * ms, 1800 * ms, 1500 * ms, 0}},
		"a vote has met a stall":    {[]Observation{{Term: 6, Event: Event{Vote: 40 * s}}}, Timeouts{1300 * ms, 3300 * ms, 3 * s, 0}},
		"failures raise the limit":  {[]Observation{{Term: 6, Event: Event{Vote: 8 * s}}, {Term: 7}, {Term: 8}}, Timeouts{4300 * ms, 12300 * ms, 12 * s, 2}},
		"split votes raise nothing": {[]Observation{{Term: 6}, {Term: 7}, {Term: 8}}, Timeouts{300 * ms, 300 * ms, 0, 2}},
		"missed terms count once":   {[]Observation{{Term: 60}}, Timeouts{300 * ms, 300 * ms, 0, 0}},
		"a leader serves":           {[]Observation{{Term: 6, Event: Event{Vote: s}}, {Term: 7, Leader: "n1", ServedBy: "n1"}}, Timeouts{300 * ms, 300 * ms, 0, 0}},
		"long without a quorum":     {[]Observation{{Term: 6, Event: Event{Vote: s}}, {Term: 7}, {Term: 7, Now: 61 * s}}, Timeouts{300 * ms, 300 * ms, 0, 0}},
	} {
		m := Monitor{Heartbeat: 300 * ms}
		got := m.Observe(Observation{Term: 5}).Timeouts
		for _, o := range c.steps {
			got = m.Observe(o).Timeouts
		}
		if got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
