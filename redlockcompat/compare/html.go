package compare

import (
	"bytes"
	_ "embed"
	"fmt"
	"html/template"
	"strings"
)

//go:embed report.html.tmpl
var pageText string

var pageTemplate = template.Must(template.New("report").Funcs(template.FuncMap{"displayed": displayed}).Parse(pageText))

// page is what the template shows.
type page struct {
	*Report
	Mode     string
	Date     string
	Headline []headline
	Columns  []string
	Rows     []faultRow
	Tables   []table
	Rounds   string // what a figure of speed is made of
	Charts   []chart
}

// headline is one kind of system over all faults: the worst that befell it, and the rest.
type headline struct {
	Name, Main, More string
	Bad              bool
}

type faultRow struct {
	FaultKind
	Cells []faultCell
}

type faultCell struct{ Class, Main, More string }

// chart is bars in groups, one group a number of workers, drawn to one scale a group.
type chart struct {
	Title, Note string
	Groups      []barGroup
}

type barGroup struct {
	Label string
	Bars  []bar
}

type bar struct {
	System string
	Class  string
	Width  float64 // percent of the group's longest
	speedCell
}

func (r *Report) html() ([]byte, error) {
	p := &page{Report: r, Mode: r.mode(), Date: r.Began.Format("2006-01-02 15:04 MST"), Columns: r.faultSystems()}
	p.Headline, p.Tables = r.headlines(), r.tables()
	for _, k := range r.Faults {
		row := faultRow{FaultKind: k}
		for _, s := range p.Columns {
			row.Cells = append(row.Cells, cellOf(r.verdict(k.ID, s), k))
		}
		p.Rows = append(p.Rows, row)
	}
	p.Rounds = "the figure is the median of the rounds"
	if r.Quick {
		p.Rounds = "each figure is from one round, shorter than a second: another run may differ by a factor of two. Without --quick there are more and longer ones"
	}
	p.Charts = []chart{
		r.chart("Throughput, lock cycles per second", "Longer is better; a cycle is one acquire and one release. Each worker loops on its own lock through redsync; on the shared port the connections are spread over all nodes", "%.0f", throughput),
		r.chart("Acquire latency, p50", "Milliseconds, shorter is better", "%.2f ms", p50),
		r.chart("Acquire latency, p99", "Milliseconds, shorter is better", "%.2f ms", p99),
	}
	var b bytes.Buffer
	err := pageTemplate.Execute(&b, p)
	return b.Bytes(), err
}

func (r *Report) headlines() []headline {
	var out []headline
	for _, s := range r.faultSystems() {
		ran, twice, longest, late := 0, 0, 0.0, 0
		for _, k := range r.Faults {
			v := r.verdict(k.ID, s)
			if !v.Ran {
				continue
			}
			ran++
			if v.TwoHolders > 0 {
				twice++
			}
			longest = max(longest, v.Overlap)
			late += v.LateAccepted
		}
		h := headline{Name: s, Main: "never two holders", Bad: twice+late > 0}
		h.More = fmt.Sprintf("in %d experiments; no late write accepted", ran)
		switch {
		case twice > 0:
			h.Main = "two holders at once"
			h.More = fmt.Sprintf("in %d of %d experiments, for up to %.0f ms", twice, ran, longest)
			if late > 0 {
				h.More += "; a late write accepted, too"
			}
		case late > 0:
			h.Main = "late write accepted"
			h.More = fmt.Sprintf("never two holders in %d experiments", ran)
		}
		out = append(out, h)
	}
	return out
}

func cellOf(v verdict, k FaultKind) faultCell {
	switch {
	case !v.Ran && v.NotRun:
		return faultCell{"none", "not run", v.Why}
	case !v.Ran:
		return faultCell{"none", "not run", ""}
	}
	var more []string
	c := faultCell{Class: "good", Main: "never two holders"}
	if v.TwoHolders > 0 {
		c.Class, c.Main = "bad", fmt.Sprintf("two holders at once, up to %.0f ms", v.Overlap)
		if v.Runs > 1 {
			more = append(more, fmt.Sprintf("%d times in %d runs", v.TwoHolders, v.Runs))
		}
	}
	switch {
	case v.LateAccepted > 0:
		c.Class, c.Main = "bad", "late write accepted"
	case v.LateAll > 0:
		c.Main = "late write refused by its token"
	}
	if v.Denied > 0 && v.TwoHolders == 0 {
		more = append(more, deniedWords(v))
	}
	if k.Service {
		more = append(more, "longest gap "+seconds(v.Gap.Median))
	}
	c.More = strings.Join(more, "; ")
	return c
}

func (r *Report) chart(title, note, format string, figure measure) chart {
	c := chart{Title: title, Note: note}
	for _, w := range r.workers() {
		g := barGroup{Label: workersWord(w)}
		longest := 0.0
		for _, s := range r.Systems {
			longest = max(longest, r.speedOf(s, w, format, figure).Median)
		}
		for _, s := range r.Systems {
			v := r.speedOf(s, w, format, figure)
			b := bar{System: s, Class: "plain", speedCell: v}
			if strings.HasPrefix(s, "Redfence") {
				b.Class = "ours"
			}
			if longest > 0 {
				b.Width = 100 * v.Median / longest
			}
			g.Bars = append(g.Bars, b)
		}
		c.Groups = append(c.Groups, g)
	}
	return c
}
