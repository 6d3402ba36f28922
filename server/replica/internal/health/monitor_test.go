package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// flags lists what is unusual about a state.
func flags(st State) (out []string) {
	for name, is := range map[string]bool{
		"waits": st.WorkWaits, "unfit": !st.Fit, "resigns": st.Resign, "hung": st.Hung, "alone": st.HungAlone, "stale": !st.Current,
		"catch-up": st.CatchUp, "silent": st.OutOfTouch, "cut-off": st.CutOff, "refuses": st.Refuses, "fault": st.Fault != "",
	} {
		if is {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// timeline runs a Monitor of n2 for 20 s. A healthy n2 follows n1. It returns when each flag was set and cleared, and the last fault.
func timeline(heartbeat time.Duration, faults []func(*Observation)) (changes, fault string) {
	m := Monitor{Node: "n2", Heartbeat: heartbeat, NoLeaderWait: NoLeaderWait}
	var last []string
	for now := time.Duration(0); now <= 20*s; now += Tick {
		o := Observation{Now: now, Mono: now, Running: true, Term: 5, Leader: "n1", ServedBy: "n1", Deliveries: 2 * uint64(now/s)}
		o.CaughtUp = now == 0
		for _, f := range faults {
			f(&o)
		}
		st := m.Observe(o)
		set, change := flags(st), ""
		for _, name := range slices.Concat(set, last) {
			if !slices.Contains(last, name) {
				change += " +" + name
			} else if !slices.Contains(set, name) {
				change += " -" + name
			}
		}
		last = set
		if change != "" {
			changes += fmt.Sprint("; ", now, change)
		}
		if st.Fault != "" {
			fault = st.Fault
		}
	}
	return strings.TrimPrefix(changes, "; "), fault
}

func during(from, until time.Duration, f func(*Observation)) func(*Observation) {
	return func(o *Observation) {
		if from <= o.Now && o.Now <= until {
			f(o)
		}
	}
}

// appends makes some appends in a row take so long each.
func appends(count uint64, each time.Duration) func(*Observation) {
	return func(o *Observation) {
		done := min(uint64(o.Now/each), count)
		if done > 0 && o.Now-time.Duration(done)*each < Tick {
			o.Append = each
		}
		o.Appends, o.Applied = 2*done, done
		if done < count {
			o.Appends, o.Write, o.WriteTime, o.AppendTime = o.Appends+1, "append", o.Now%each, o.Now%each
		}
	}
}

func TestStates(t *testing.T) {
	type faults = []func(*Observation)
	var (
		leads      = func(o *Observation) { o.Leader, o.ServedBy = "n2", "n2" }
		leaderless = func(o *Observation) { o.Leader, o.ServedBy = "", "" }
		silent     = func(o *Observation) { o.Silence = o.Now }
		stuckBatch = func(o *Observation) { o.Batch = 7 }
		noEntries  = func(o *Observation) { o.Deliveries = 0 }
		replaying  = func(o *Observation) { o.Replaying = true }
		paused     = during(s, 20*s, func(o *Observation) { o.Mono += 2 * s })
		starved    = during(s, s, func(o *Observation) { o.Starved = true })
	)
	for name, c := range map[string]struct {
		faults      faults
		want, fault string
	}{
		"healthy":                   {nil, "", ""},
		"no leader":                 {faults{leaderless, silent}, "400ms +waits; 1.1s +stale; 2.2s +silent; 3s +refuses; 4.1s +cut-off", ""},
		"an election":               {faults{during(0, 300*ms, leaderless), during(0, 300*ms, silent)}, "", ""},
		"loading":                   {faults{leaderless, during(0, 9*s, func(o *Observation) { o.Loading = true })}, "400ms +waits; 12s +refuses", ""},
		"a pause":                   {faults{paused, during(2*s, 2*s, func(o *Observation) { o.CaughtUp, o.Covers = true, 1 })}, "1s +stale; 1.1s +catch-up; 2s -catch-up -stale", ""},
		"a pause in a catch-up":     {faults{paused, during(2*s, 2*s, func(o *Observation) { o.CaughtUp = true })}, "1s +stale; 1.1s +catch-up; 3.1s +fault", "new clients wait"},
		"stuck commands":            {faults{during(0, 6*s, stuckBatch)}, "400ms +waits; 4.1s +fault +refuses; 6.1s -fault -refuses -waits", "link n2 -> n1"},
		"busy, with progress":       {faults{func(o *Observation) { o.Batch = 1 + uint64(o.Now/(300*ms)) }}, "", ""},
		"no commits":                {faults{leads, stuckBatch, func(o *Observation) { o.Last = 1 }}, "400ms +waits; 4.1s +fault", "committed no entry"},
		"only heartbeats":           {faults{noEntries}, "4.1s +fault", "MTU"},
		"a long message":            {faults{noEntries, func(o *Observation) { o.Inflow = uint64(o.Now) }}, "", ""},
		"a long installation":       {faults{func(o *Observation) { o.Deliveries = 1 }}, "4.1s +fault", "a snapshot or an entry"},
		"a silent connection":       {faults{func(o *Observation) { o.LinkSilence = o.Now }}, "2.1s +waits", ""},
		"appends of 490 ms":         {faults{appends(99, 490*ms)}, "", ""},
		"appends of 830 ms":         {faults{appends(99, 830*ms)}, "500ms +unfit; 900ms +fault", "the disk is slow: append"},
		"790 ms after a slower one": {faults{appends(99, 790*ms), during(0, 0, func(o *Observation) { o.Append, o.Appends = s, 0 })}, "0s +fault +unfit; 800ms -fault", "slow"},
		"one slow append":           {faults{appends(1, 2*s)}, "500ms +unfit; 900ms +fault; 7s -fault; 12.2s -unfit", "the disk is slow: append"},
		"then a fast one":           {faults{appends(1, 2*s), during(3*s, 20*s, func(o *Observation) { o.Appends = 4 })}, "500ms +unfit; 900ms +fault; 3s -fault; 12.2s -unfit", "slow"},
		"a slow leader is ready":    {faults{leads, appends(1, 2*s)}, "400ms +waits; 500ms +unfit; 2s -waits; 12.2s -unfit", ""},
		"a hung leader":             {faults{leads, appends(1, 30*s)}, "400ms +waits; 500ms +unfit; 4.1s +fault; 5.1s +hung", "slow or hung"},
		"a hung follower": {faults{appends(2, 12*s), func(o *Observation) { o.Silence = min(o.Now, 2*s) }},
			"500ms +unfit; 900ms +fault; 1.1s +stale; 5.1s +alone +hung; 12s -hung; 17.1s +hung", "slow or hung"},
		"a starved follower":   {faults{starved}, "1s +unfit; 11.2s -unfit", ""},
		"a starved leader":     {faults{leads, starved}, "1s +resigns +unfit; 1.1s -resigns; 11.2s -unfit", ""},
		"elected in a replay":  {faults{leads, replaying, func(o *Observation) { o.Elected = o.Now%s == 0 }}, "0s +resigns; 100ms -resigns", ""},
		"replay as the leader": {faults{leads, replaying}, "", ""},
	} {
		if got, fault := timeline(300*ms, c.faults); got != c.want || !strings.Contains(fault, c.fault) {
			t.Errorf("%s:\n got %q, fault %q\nwant %q, fault %q", name, got, fault, c.want, c.fault)
		}
	}
	const want = "1.1s +stale; 2.2s +silent; 4.1s +cut-off; 4.9s +waits; 15s +refuses"
	if got, _ := timeline(3*s, faults{leaderless, silent}); got != want {
		t.Errorf("no leader, with a heartbeat timeout of 3 s: %q, want %q", got, want)
	}
}

func TestOwnDelay(t *testing.T) {
	for name, c := range map[string]struct {
		a, b Observation
		want time.Duration // of 60 ms
	}{
		"only woke late":            {Observation{}, Observation{}, 10 * ms},
		"one append":                {Observation{Appends: 1}, Observation{Appends: 1, ServedBy: "n1"}, 60 * ms},
		"many appends":              {Observation{Appends: 1}, Observation{Appends: 5, ServedBy: "n1"}, 10 * ms},
		"usual append, silent link": {Observation{Appends: 1}, Observation{Appends: 1, ServedBy: "n1", LinkSilence: s, AppendTime: s, Fsync: s}, 10 * ms},
		"long append, no link":      {Observation{Appends: 1}, Observation{Appends: 1, AppendTime: s}, 60 * ms},
		"one message":               {Observation{}, Observation{Inflow: 1}, 60 * ms},
		"one entry":                 {Observation{Queued: 9}, Observation{}, 60 * ms},
		"many entries":              {Observation{Queued: 9}, Observation{Applied: 5}, 10 * ms},
		"a replay":                  {Observation{Queued: 9}, Observation{Applied: 5, Replaying: true}, 60 * ms},
		"no memory":                 {Observation{}, Observation{OutOfMemory: true}, 60 * ms},
	} {
		c.b.Mono = 60 * ms
		if OwnDelay(&c.a, &c.b) != c.want {
			t.Errorf("%s: %v, want %v", name, OwnDelay(&c.a, &c.b), c.want)
		}
	}
}
