package locks

import (
	"testing"
	"time"

	"github.com/redfence/redfence/server/model"
)

func TestHistoryText(t *testing.T) {
	at := func(ms int64) time.Time { return time.UnixMilli(ms).UTC() }
	slow, next := &model.Client{Name: "web1:7", Addr: "10.0.0.1:5", User: "default"}, &model.Client{Addr: "10.0.0.2:6", User: "jobs"}
	got := historyText(model.History{
		Incidents: []model.Incident{
			{Event: model.Overrun, Time: at(2345), Name: "a\x1b%d", Token: 4, Holder: slow, Held: 2 * time.Second, Lease: time.Second,
				Command: "evalsha", Late: 1234 * time.Millisecond, Next: next, NextToken: 5, Overlap: 87 * time.Millisecond, Grants: 3},
			{Event: model.Flush, Time: at(5000), By: next},
		},
		Gaps: []model.Gap{{Events: []string{"expire"}, To: at(1000)}, {Events: []string{"overrun", "break"}, From: at(3000), To: at(4000)}},
		More: true, Nodes: 1, Members: 3,
	}, model.Selection{Count: 1})
	const want = `earlier                      gap      until 1970-01-01 00:00:01.000 UTC
  records may be missing: expire

1970-01-01 00:00:02.345 UTC  overrun  "a\x1b%d"
  holder   web1:7 (10.0.0.1:5)
  held     for 2s, with token 4
  lease    1s
  late     the holder tried to release or extend it (EVALSHA) 1.234s after the lease had expired
  next     10.0.0.2:6, user jobs, with token 5
  overlap  both clients may have run at once for 87ms
  grants   3 while the holder was late, so more clients may have overlapped with it

1970-01-01 00:00:03.000 UTC  gap      until 1970-01-01 00:00:04.000 UTC
  records may be missing: overrun, break

1970-01-01 00:00:05.000 UTC  flush    all names
  by       10.0.0.2:6, user jobs

Older records are left out by --count 1: raise it, or select fewer locks.
2 of 3 nodes didn't answer, so the newest records may be missing: see redfence cluster status
`
	if got != want {
		t.Errorf("got:\n%s", got)
	}
}

func TestAge(t *testing.T) {
	for text, hours := range map[string]time.Duration{
		"12h": 12, "2d": 48, "1.5d": 36, "1d12h": 36, "": 0, "d": 0, "2": 0, "0s": 0, "-1d": 0, "2days": 0, "999999d": 0, "NaNd": 0,
	} {
		var a age
		if err := a.Set(text); time.Duration(a) != hours*time.Hour || (err != nil) != (hours == 0) {
			t.Errorf("%q: got %v, %v", text, time.Duration(a), err)
		}
	}
}
