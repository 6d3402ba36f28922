package proxy

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// play returns the situation after some probes. Each is "node began ended result", in milliseconds; one without an end still runs. Node a
// is the first address. All three nodes were ready a minute earlier, with a latency of 1 ms. The results "new" and "old" are successes: on a new
// connection, and on an old one after a new one has failed.
func play(t *testing.T, probes string, now int) situation {
	start := time.Unix(1000, 0)
	at := func(millis int) time.Time { return start.Add(time.Duration(millis) * time.Millisecond) }
	s := situation{now: at(now), since: at(-60_000), nodes: make([]health, 3)}
	for i := range s.nodes {
		s.nodes[i] = health{rank: i, returnAfter: returnAfter}
		s.nodes[i].ask(s.since)
		s.nodes[i].succeed(time.Millisecond, s.since)
	}
	for probe := range strings.SplitSeq(probes, "; ") {
		var name rune
		var began, ended int
		var outcome cause
		fields, _ := fmt.Sscanf(probe, "%c %d %d %s", &name, &began, &ended, &outcome)
		if fields < 2 {
			t.Fatalf("malformed probe %q", probe)
		}
		h := &s.nodes[name-'a']
		h.ask(at(began))
		switch outcome {
		case "new":
			h.connect(at(ended))
			fields--
		case "old":
			h.dialFailed = true
			fields--
		}
		if fields == 4 {
			h.fail(fault{cause: outcome})
		} else if fields == 3 {
			h.succeed(at(ended).Sub(at(began)), at(ended))
			for i := range s.nodes {
				s.nodes[i].noteRival(at(began), at(ended))
			}
		}
	}
	return s
}

func TestDecide(t *testing.T) {
	for name, c := range map[string]struct {
		probes           string
		now              int
		current, clients int
		want             string // the move, and whether the current node has clearly failed
	}{
		"all is well":                    {probes: "a 0 1; b 0 1", now: 2, want: "stay"},
		"silent":                         {probes: "a 0; b 12 13; b 35 36", now: 36, want: "b silent"},
		"silent for long":                {probes: "a 0; b 12 13; b 320 321", now: 321, want: "b silent, failed"},
		"within the grace":               {probes: "a 0; b 12 13; b 25 26", now: 26, want: "stay"},
		"many clients":                   {probes: "a 0; b 12 13; b 200 201", now: 201, clients: 2000, want: "stay"},
		"slow before":                    {probes: "a -100 -85; a 0; b 12 13; b 35 36", now: 36, want: "stay"},
		"slow long ago":                  {probes: "a -30000 -29985; a -100 -99; a 0; b 12 13; b 35 36", now: 36, want: "b silent"},
		"one long pause before":          {probes: "a -3000 -100; a 0; b 12 13; b 35 36", now: 36, want: "b silent"},
		"far away of late":               {probes: "a -900 -700; a -600 -400; a -300 -100; a 0; b 12 13; b 70 71", now: 71, want: "stay"},
		"down":                           {probes: "a 0 1 down; c 1 2; b 1 2; c 6 7", now: 7, want: "b down, failed"},
		"unready":                        {probes: "a 0 1 unready; c 1 2; c 25 26", now: 26, want: "c unready"},
		"no other node":                  {probes: "a 0; b 12; c 12 13 down", now: 900, want: "stay"},
		"an answer from before":          {probes: "a 0; b -5 3; b 100", now: 900, want: "stay"},
		"election, or the proxy pause":   {probes: "a 0; b 12 500; c 12 500", now: 900, want: "stay"},
		"all are far away":               {probes: "a 0; b 12 112; b 115 215", now: 215, want: "stay"},
		"the best hangs too":             {probes: "a 0; b 12 13; c 12 13; b 18; c 50 51", now: 51, want: "c silent"},
		"outage":                         {probes: "a 0 3000 silent; a 3000 6000 silent", now: 8000, want: "stay, failed"},
		"the proxy was stopped":          {probes: "a 0 9000 silent", now: 9000, want: "stay"},
		"blocked":                        {probes: "a 0 1 old; b 400 401; c 400 401 new", now: 401, want: "c silent"},
		"blocked for a moment":           {probes: "a 0 1 old; b 100 101 new", now: 101, want: "stay"},
		"blocked no more":                {probes: "a 0 1 old; a 200 201 new; b 400 401 new", now: 401, want: "stay"},
		"all are blocked":                {probes: "a 0 1 old; b 400 401 down; c 400; a 900 901", now: 901, want: "stay"},
		"return":                         {probes: "a 0 1 new", now: 1, current: 1, want: "a preferred"},
		"no return on an old connection": {probes: "a 0 1", now: 1, current: 1, want: "stay"},
		"no return yet":                  {probes: "a -9000 -8999 down; a -8000 -7999", now: 1, current: 1, want: "stay"},
	} {
		s := play(t, c.probes, c.now)
		s.current, s.clients = c.current, c.clients
		got := "stay"
		if to, why := s.decide(); to != none {
			got = fmt.Sprintf("%c %s", 'a'+to, why)
		}
		if s.hasFailed(&s.nodes[s.current]) {
			got += ", failed"
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
