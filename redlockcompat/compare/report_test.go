package compare

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func sample() *Report {
	return &Report{
		Seed: 7, Quick: true, Version: "1.2.3", Redis: "7.0.15", Machine: "linux", Systems: []string{"Redlock", "Redfence"},
		Speed: []*SpeedRun{
			{System: "Redlock", Workers: 1, Seconds: 2, Cycles: 200, P50: 1, P99: 2},
			{System: "Redlock", Workers: 1, Seconds: 2, Cycles: 400, P50: 3, P99: 4},
			{System: "Redlock", Workers: 1, Seconds: 2, Cycles: 600, P50: 2, P99: 9},
			{System: "Redfence", Workers: 1, Seconds: 1, Cycles: 100, P50: 4, P99: 5},
		},
		Faults: []FaultKind{{ID: "restart", Title: "A <crash>", What: "It crashes."}, {ID: "dead", Title: "Dead", Service: true}, {ID: "jump", Title: "Jump"}},
		Races: []*RaceRun{
			{System: "Redlock", Command: "SET NX", Clients: 16, Races: 50, NoWinner: 1}, {System: "Redlock", Command: "SET NX", Clients: 16, Races: 150, NoWinner: 2},
			{System: "Redlock", Command: "script", Clients: 16, Races: 50, Errors: 3}, {System: "Redfence", Command: "script", Clients: 16, Races: 50, NoWinner: 10},
		},
		Kills: []*KillRun{
			{System: "Redfence", Timeout: 100, Acquires: 30, FailedAcquires: 2, Extends: 28, FailedExtends: 1, Longest: 101},
			{System: "Redfence", Timeout: 100, Acquires: 40, Extends: 40, Longest: 20},
		},
		Runs: []*FaultRun{
			{Fault: "restart", System: "Redlock", TwoHolders: 1, Overlap: 1234},
			{Fault: "restart", System: "Redlock", TwoHolders: 1, Overlap: 900},
			{Fault: "restart", System: "Redfence", LateRefused: 1, Denied: 67},
			{Fault: "dead", System: "Redlock", Gap: 0.25}, {Fault: "dead", System: "Redfence", Gap: 0.5},
			{Fault: "jump", System: "Redlock", NotRun: "libfaketime isn't installed"}, {Fault: "jump", System: "Redfence"},
		},
	}
}

// The pages say what the runs saw: medians with their ranges, what was not run and why.
func TestReportSaysWhatWasSeen(t *testing.T) {
	dir := t.TempDir()
	if err := sample().write(dir); err != nil {
		t.Fatal(err)
	}
	for file, wants := range map[string][]string{
		"report.md": {
			"**two holders at once** (2 times, up to 1234 ms)", "late write refused by its token (1 of 1)", "the other client was refused 67 times", "longest gap 0.25 s",
			"not run: libfaketime isn't installed", "| 200 (100 to 300) |", "| 2.00 (1.00 to 3.00) |", "| 100 |", "| system | 1 worker |", "seed 7", "Redfence 1.2.3",
			"| Redlock | 1.5 % (3 of 200) | 0.0 % (0 of 50), failed requests: 3 |", "| Redfence | not run | 20.0 % (10 of 50) |",
			"Each master has 100 ms", "| Redfence | 1 of 2 | 2 of 70 | 1 of 68 | 101 ms |",
		},
		"report.html": {
			"two holders at once, up to 1234 ms", "2 times in 2 runs", "A &lt;crash&gt;", "libfaketime isn&#39;t installed",
			"<b>two holders at once</b>", "in 1 of 2 experiments, for up to 1234 ms", "refused 67 times", "never two holders", "100 to 300", "longest gap 0.50 s", "one round, shorter than a second",
			"<h2>Races without a winner</h2>", `<th>Redlock</th><td data-label="SET NX">1.5 % (3 of 200)</td>`, `<td class="bad" data-label="Redlock">`,
			`>1 of 2</td><td data-label="failed acquires">2 of 70</td><td data-label="failed extends">1 of 68</td><td data-label="longest call">101 ms</td>`,
		},
	} {
		b, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range wants {
			if !strings.Contains(string(b), want) {
				t.Errorf("%s doesn't say %q", file, want)
			}
		}
	}
	b, err := os.ReadFile(filepath.Join(dir, "report.json"))
	if err != nil {
		t.Fatal(err)
	}
	var back Report
	if err := json.Unmarshal(b, &back); err != nil || len(back.Speed) != 4 || len(back.Runs) != 7 || len(back.Races) != 4 || len(back.Kills) != 2 {
		t.Errorf("report.json has not every run: %v", err)
	}
}

// wantPages checks how often the Markdown and the HTML of a report each have some texts.
func wantPages(t *testing.T, r *Report, counts map[string]int) {
	t.Helper()
	html, err := r.html()
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range []string{r.markdown(), string(html)} {
		for text, want := range counts {
			if strings.Count(page, text) != want {
				t.Errorf("want %q %d times in:\n%s", text, want, page)
			}
		}
	}
}

func TestEmptyRoundHasNoLatency(t *testing.T) {
	r := &Report{Systems: []string{"idle", "slow"}, Speed: []*SpeedRun{
		{System: "idle", Seconds: 1}, {System: "slow", Seconds: 1}, {System: "slow", Seconds: 1}, {System: "slow", Seconds: 1, Cycles: 5, P50: 7, P99: 9},
	}}
	wantPages(t, r, map[string]int{"0.00": 0, "no cycle completed": 2, "7.00": 1, "9.00": 1, "(no cycle in 2 of 3 rounds)": 2, "(0 to 5)": 1})
}

func TestTermsOfPagesAndJSON(t *testing.T) {
	r := &Report{
		Systems: []string{redlock3}, Speed: []*SpeedRun{{System: redlock3, Seconds: 1}}, Runs: []*FaultRun{{System: redlock3}}, Kills: []*KillRun{{System: redlock3}},
	}
	for _, f := range faults {
		r.Faults = append(r.Faults, FaultKind{Title: f.title, What: f.what})
	}
	wantPages(t, r, map[string]int{"kept": 0, "goes on": 0, "cut off": 0, "crashes and restarts": 1, "paused and resumed": 1})
	if raw, err := json.Marshal(r); err != nil || !strings.Contains(string(raw), `"system":"Redlock, 3 masters, nothing kept"`) {
		t.Errorf("report.json lacks the released name: %s, %v", raw, err)
	}
}

// A page names nothing outside of itself.
func TestPageStandsAlone(t *testing.T) {
	page, err := sample().html()
	if err != nil {
		t.Fatal(err)
	}
	for _, outside := range []string{"http://", "https://", "<script", "<link", "url("} {
		if strings.Contains(string(page), outside) {
			t.Errorf("the page has %q", outside)
		}
	}
}
