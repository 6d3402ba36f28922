package compat_test

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// cell returns an outcome as the page shows it.
func (table failovers) cell(v variant, f *fault) string {
	o, ran := table[v.name()][f.name]
	switch {
	case !ran:
		return "**not run**"
	case f.met(o):
		return o.String()
	case o.Redis == nil:
		return fmt.Sprintf("**%s**", o)
	}
	return fmt.Sprintf("**%s** (Redis: %s)", o, o.Redis)
}

// failoverPage returns FAILOVER.md.
func failoverPage(t *testing.T) string {
	t.Helper()
	table := readFailovers(t)
	var page struct{ Faults, Rows, Impatient []string }
	page.Impatient = readImpatience(t).rows()
	for _, f := range faults {
		page.Faults = append(page.Faults, f.name)
	}
	for _, v := range rankedVariants() {
		cells := []string{v.library.Name, modeTitles[v.mode], v.settings()}
		for _, f := range faults {
			cells = append(cells, table.cell(v, f))
		}
		page.Rows = append(page.Rows, tableRow(cells...))
	}
	return render(t, "failover.tmpl", page)
}

// connectingPage returns docs/connecting.md, whose table has the best variant of each library and mode.
func connectingPage(t *testing.T) string {
	t.Helper()
	table := readFailovers(t)
	var page struct {
		Rows       []string
		AllMasters string
	}
	var needAll []string
	for _, l := range allLibraries() {
		if l.AllMasters {
			needAll = append(needAll, l.Name)
		}
	}
	page.AllMasters = strings.Join(needAll, "; ")
	for _, v := range rankedVariants() {
		if v.library != goClient && (v.tuned || v.tuning == "") {
			seconds := table.cell(v, faultNamed(deadHost))
			page.Rows = append(page.Rows, tableRow(v.library.Name, modeTitles[v.mode], cmp.Or(v.tuning, "none"), seconds))
		}
	}
	return render(t, "connecting.tmpl", page)
}

// rankedVariants returns the variants in the order of languages.
func rankedVariants() []variant {
	return slices.SortedStableFunc(slices.Values(variants()), func(a, b variant) int { return a.library.rank() - b.library.rank() })
}

func faultNamed(name string) *fault {
	return faults[slices.IndexFunc(faults, func(f *fault) bool { return f.name == name })]
}

const performanceFile = "../../docs/performance.md"

// performancePage returns performanceFile with the recorded results in its failover table. The column of the seats is from make bench.
func performancePage(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile(performanceFile)
	if err != nil {
		t.Fatal(err)
	}
	table := readFailovers(t)
	for fault, title := range map[string]string{"kill": "is killed", "partition": "is partitioned", deadHost: "hangs"} {
		row := regexp.MustCompile(`(?m)^(\| ` + title + `[^|]*\|[^|]*\| ).*`)
		if !row.Match(page) {
			t.Fatalf("%s has no row that begins with %q", performanceFile, title)
		}
		page = row.ReplaceAll(page, []byte("${1}"+table.summary(fault)+" |"))
	}
	return string(page)
}

// summary returns the cells of a fault in that table: the libraries with default settings, the libraries with tuned settings where
// they have any, and Redfence's Go client.
func (table failovers) summary(name string) string {
	f := faultNamed(name)
	var plain, tuned, own []outcome
	for _, s := range setups() {
		o := table[variant{s, false}.name()][name]
		if s.library == goClient {
			own = append(own, o)
			continue
		}
		plain = append(plain, o)
		tuned = append(tuned, table[variant{s, s.tuning != ""}.name()][name])
	}
	return f.span(plain) + " | " + f.span(tuned) + " | " + f.span(own)
}

// span returns the range of the times that met the fault's bound, and the number of outcomes that missed it.
func (f *fault) span(outcomes []outcome) string {
	var times []float64
	for _, o := range outcomes {
		if f.met(o) {
			times = append(times, o.Seconds)
		}
	}
	if len(times) == 0 {
		return "**all failed**"
	}
	text := fmt.Sprintf("%.1f", slices.Min(times))
	if slices.Max(times) > slices.Min(times) {
		text += fmt.Sprintf("–%.1f", slices.Max(times))
	}
	if missed := len(outcomes) - len(times); missed > 0 {
		text += fmt.Sprintf("; **%d of %d failed**", missed, len(outcomes))
	}
	return text
}

func TestSpanCountsFailures(t *testing.T) {
	f := &fault{bound: giveUpAfter}
	got := f.span([]outcome{{Seconds: 2}, {Stuck: true}, {Seconds: 0.5}, {Seconds: 0.1, Lost: true}})
	if want := "0.5–2.0; **2 of 4 failed**"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
