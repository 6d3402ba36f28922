package console

import (
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/tests/bubble"
)

// TestHistoryQueries checks how often a page queries the nodes, and that it doesn't wait for a silent one.
func TestHistoryQueries(t *testing.T) {
	for _, latency := range []time.Duration{0, 3 * time.Second} {
		bubble.Test(t, func(t *testing.T) {
			var queries atomic.Int64
			cache := New(Config{History: func(model.Selection) model.History {
				queries.Add(1)
				time.Sleep(latency)
				return model.History{}
			}}).incidents
			for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(70 * time.Millisecond) {
				synctest.Wait() // for an answer that is due at this instant
				began := time.Now()
				h := cache.get(t.Context(), model.Selection{})
				if took := time.Since(began); took > historyWait || (h == nil) != (time.Since(start) < latency) {
					t.Errorf("latency %v, at %v: got %v after %v", latency, began.Sub(start), h, took)
				}
			}
			if got, most := queries.Load(), int64(time.Minute/max(latency, time.Second)); got > most || got < most*9/10 {
				t.Errorf("latency %v: %d queries in a minute, want about %d", latency, got, most)
			}
			time.Sleep(latency)
		})
	}
}

func TestHistoryCacheIsBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		answer := make(chan model.History)
		cache := New(Config{History: func(model.Selection) model.History { return <-answer }}).incidents
		for _, answers := range []bool{false, true} {
			if answers {
				close(answer)
				time.Sleep(time.Second)
			}
			for i := range 3 * historiesMax {
				if h := cache.get(t.Context(), model.Selection{Name: fmt.Sprint(i)}); (h != nil) != answers || len(cache.queries) > historiesMax {
					t.Errorf("page %d: got %v with %d queries", i, h, len(cache.queries))
				}
			}
		}
	})
}

// TestIncidentRows checks the order of incidents and gaps, and that the overview leaves out expiries.
func TestIncidentRows(t *testing.T) {
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	h := &model.History{
		Incidents: []model.Incident{
			{Event: model.Expire, Name: "a", Time: at(10)},
			{Event: model.Overrun, Name: "a", Time: at(20), Next: &model.Client{Name: "<b>"}, Overlap: 42 * time.Millisecond},
			{Event: model.Flush, Time: at(50)},
		},
		Gaps:  []model.Gap{{Events: []string{model.Expire}, To: at(10)}, {Events: []string{model.Break}, From: at(30), To: at(40)}},
		Nodes: 2, Members: 3,
	}
	for oneLock, want := range map[bool]string{
		true:  `flush .* gap .* from 1970-01-01 00:00:30 UTC .* overrun .* 42 ms with &lt;b&gt; .* expire .* gap .* before this time expire Only 2 of 3`,
		false: `flush all locks .* overrun a .* after the expiry – Only 2 of 3`,
	} {
		q := &query{OneLock: oneLock}
		p := &page{query: q, Incidents: New(Config{}).viewHistory(h, q)}
		html, err := p.part("incidents")
		text := strings.Join(strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(string(html), " ")), " ")
		if err != nil || !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("got %s (%v), want %s", text, err, want)
		}
	}
}
