package compat_test

import (
	"cmp"
	_ "embed"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"text/template"
)

var rewrite = flag.Bool("rewrite", false, "write docs/clients.md anew (make generate)")

const pageFile = "../../docs/clients.md"

// pageText is the page with places for the tables.
//
//go:embed page.tmpl
var pageText string

// TestPage: docs/clients.md says what results.json says, and nothing else.
func TestPage(t *testing.T) {
	want := clientsPage(t, readResults(t))
	if *rewrite || *record {
		if err := os.WriteFile(pageFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if got, err := os.ReadFile(pageFile); err != nil || string(got) != want {
		t.Errorf("docs/clients.md is out of step with results.json and the lists (%v): run make generate", err)
	}
}

// TestPageTellsWhatIsMissing: a result that is gone turns its row.
func TestPageTellsWhatIsMissing(t *testing.T) {
	r := readResults(t)
	name := golang.libraries[0].Name
	before := row(&golang.libraries[0], r)
	if !strings.Contains(before, "| yes |") {
		t.Fatalf("%s doesn't work: %s", name, before)
	}
	delete(r.Libraries[name].Topologies["one node"], "release")
	if after := row(&golang.libraries[0], r); !strings.Contains(after, "| **no**, one node: release |") {
		t.Errorf("without a result the row is %s", after)
	}
	delete(r.Libraries, name)
	if after := row(&golang.libraries[0], r); !strings.Contains(after, "| **not run** |") {
		t.Errorf("without all results the row is %s", after)
	}
}

// languageTable has the rows of one language.
type languageTable struct {
	Name string
	Rows []string
	// Codes is the code that is too long for the rows.
	Codes []tokenCode
}

func clientsPage(t *testing.T, r *results) string {
	t.Helper()
	var page struct {
		Failover  string
		Counts    counts
		Programs  []string
		Languages []languageTable
	}
	page.Failover = failoverSection(t)
	page.Counts = countRows(r)
	for _, l := range allLibraries() {
		i := slices.IndexFunc(page.Languages, func(table languageTable) bool { return table.Name == l.Language })
		if i < 0 {
			i = len(page.Languages)
			page.Languages = append(page.Languages, languageTable{Name: l.Language})
		}
		page.Languages[i].Rows = append(page.Languages[i].Rows, row(l, r))
		if c := l.code(); !c.inline() && !slices.Contains(page.Languages[i].Codes, c) {
			page.Languages[i].Codes = append(page.Languages[i].Codes, c)
		}
	}
	for _, chain := range toolchains {
		for _, s := range chain.snippets {
			program := fmt.Sprintf("[%s](../tests/compat/%s/%s)", s.Title, chain.name, s.File)
			page.Programs = append(page.Programs, tableRow(program, quoted(s.Install)))
		}
	}
	var b strings.Builder
	if err := template.Must(template.New("page").Parse(pageText)).Execute(&b, page); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// tableRow returns a row of Markdown. An empty cell is shown as a dash.
func tableRow(cells ...string) string {
	for i, c := range cells {
		cells[i] = cmp.Or(strings.ReplaceAll(c, "|", `\|`), "-")
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

func allLibraries() (out []*library) {
	for _, chain := range toolchains {
		for i := range chain.libraries {
			out = append(out, &chain.libraries[i])
		}
	}
	return out
}

func row(l *library, r *results) string {
	ran := r.Libraries[l.Name]
	if ran == nil {
		ran = &result{}
	}
	works := "yes"
	if l.Spoken {
		works = replayOnly
	}
	for _, top := range topologies {
		if failed := failedIn(l, top, ran.Topologies[top.name]); len(failed) > 0 {
			works = fmt.Sprintf("**no**, %s: %s", top.name, strings.Join(failed, ", "))
		}
	}
	if len(ran.Topologies) == 0 {
		works = "**not run**"
	}
	return tableRow(l.Name, works, ran.Version, strings.Join(l.modes(), ", "), l.tokenCell(), l.restricted(), toKnow(l))
}

// modes returns the modes in which a library is run, as the page calls them.
func (l *library) modes() (out []string) {
	for _, top := range topologies {
		if mode := top.mode(); l.runsIn(top) && !slices.Contains(out, mode) {
			out = append(out, mode)
		}
	}
	return out
}

func (top topology) mode() string {
	switch {
	case top.masters:
		return "seats"
	case top.finds == ofEndpoints:
		return "endpoints"
	case top.finds != "":
		return top.name
	}
	return "single"
}

// failedIn returns the cases that the library has and did not pass in a topology.
func failedIn(l *library, top topology, ran map[string]string) (failed []string) {
	if !l.runsIn(top) {
		return nil
	}
	for _, c := range cases {
		if l.expects(c, top) != none && ran[c] != "ok" {
			failed = append(failed, c)
		}
	}
	return failed
}

func toKnow(l *library) string {
	var parts []string
	for _, text := range []string{l.Address, l.Quirks} {
		if text != "" {
			parts = append(parts, text)
		}
	}
	for _, c := range cases {
		if why := l.None[c]; why != "" {
			parts = append(parts, fmt.Sprintf("%s: %s", c, why))
		}
	}
	return strings.Join(parts, "; ")
}

// restricted is what a user needs who may use the library's locks alone, and how it connects if not over TLS.
func (l *library) restricted() string {
	switch {
	case l.NoLogin:
		return "`" + l.access() + "` for the default user with `nopass`, without TLS: the library can't log in, though its replay does"
	case l.NoTLS != "":
		return "`" + l.access() + "`, tested without TLS: " + l.NoTLS
	case l.NoUser:
		return "`" + l.access() + "` for the default user: the driver sends no user name"
	}
	return "`" + l.access() + "`"
}

func quoted(command string) string {
	if command == "" {
		return ""
	}
	return "`" + command + "`"
}
