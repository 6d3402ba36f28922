package dashboards_test

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// board is what the tests read of deploy/grafana.json.
type board struct {
	Links      []boardLink
	Templating struct {
		List []struct {
			Name, Type string
			Datasource *boardSource
		}
	}
	Panels []boardPanel
}

type boardPanel struct {
	ID          int
	Type, Title string
	Description string
	GridPos     struct{ X, Y, W, H int }
	Datasource  *boardSource
	Links       []boardLink
	Targets     []struct {
		RefID, Expr string
		Datasource  *boardSource
	}
	FieldConfig struct{ Defaults struct{ Unit string } }
}

type boardSource struct{ Type, UID string }

type boardLink struct{ URL string }

func readBoard(t *testing.T) board {
	t.Helper()
	data, err := os.ReadFile(dashboardFile)
	if err != nil {
		t.Fatal(err)
	}
	var b board
	if err := json.Unmarshal(data, &b); err != nil {
		t.Fatal(err)
	}
	return b
}

// TestDashboardStructure checks what Grafana needs to show each panel in a place of its own, with the data source that the user selects.
func TestDashboardStructure(t *testing.T) {
	b := readBoard(t)
	ids, cells := map[int]string{}, map[[2]int]string{}
	for _, p := range b.Panels {
		if other, taken := ids[p.ID]; taken || p.ID == 0 {
			t.Errorf("%s and %s have the id %d", p.Title, other, p.ID)
		}
		ids[p.ID] = p.Title
		g := p.GridPos
		if g.W < 1 || g.H < 1 || g.X < 0 || g.X+g.W > 24 {
			t.Errorf("%s is outside of the grid: %+v", p.Title, g)
		}
		for x := g.X; x < g.X+g.W; x++ {
			for y := g.Y; y < g.Y+g.H; y++ {
				if other := cells[[2]int{x, y}]; other != "" {
					t.Fatalf("%s and %s overlap", p.Title, other)
				}
				cells[[2]int{x, y}] = p.Title
			}
		}
		if p.Type == "row" {
			continue
		}
		if p.Title == "" || p.Description == "" || len(p.Links) == 0 || len(p.Targets) == 0 {
			t.Errorf("panel %d, %q, lacks a title, a description, a link or a query", p.ID, p.Title)
		}
		checkSource(t, p.Title, p.Datasource)
		refs := map[string]bool{}
		for _, q := range p.Targets {
			checkSource(t, p.Title, q.Datasource)
			if q.Expr == "" || q.RefID == "" || refs[q.RefID] {
				t.Errorf("%s has a query without an expression or an id of its own: %+v", p.Title, q)
			}
			refs[q.RefID] = true
		}
	}
	var variables []string
	for _, v := range b.Templating.List {
		variables = append(variables, v.Name+" "+v.Type)
		if v.Type == "query" {
			checkSource(t, "$"+v.Name, v.Datasource)
		}
	}
	if got, want := strings.Join(variables, ", "), "datasource datasource, cluster query, instance query"; got != want {
		t.Errorf("the variables are %s, want %s", got, want)
	}
}

func checkSource(t *testing.T, where string, s *boardSource) {
	t.Helper()
	if s == nil || s.Type != "prometheus" || s.UID != "${datasource}" {
		t.Errorf("%s: the data source is %+v, not the selected one", where, s)
	}
}

// rule is an alert of deploy/alerts.yaml.
type rule struct {
	Alert, Expr, For string
	Annotations      map[string]string
}

func readRules(t *testing.T) []rule {
	t.Helper()
	data, err := os.ReadFile(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal(data, &file); err != nil {
		t.Fatal(err)
	}
	var out []rule
	for _, g := range file.Groups {
		out = append(out, g.Rules...)
	}
	if len(out) == 0 {
		t.Fatal("there are no rules")
	}
	return out
}

var notInFragment = regexp.MustCompile(`[^a-z0-9 _-]`)

var runbookShape = regexp.MustCompile(`(?s)^- \*\*Symptom:\*\* .+\n- \*\*Check:\*\* .+\n\n1\. `)

// TestLinksLeadToHeadings checks that each link of the dashboard and the runbook of each alert lead to a page and a heading of docs, and
// that the runbook has a symptom, a check and numbered steps.
func TestLinksLeadToHeadings(t *testing.T) {
	check := func(where, url string) (section string) {
		rest, ok := strings.CutPrefix(url, docs)
		name, fragment, _ := strings.Cut(rest, "#")
		text, err := os.ReadFile("../../docs/" + name)
		if !ok || err != nil {
			t.Errorf("%s: %q is no page of docs: %v", where, url, err)
			return ""
		}
		if fragment == "" {
			return string(text)
		}
		for part := range strings.SplitSeq("\n"+string(text), "\n#") {
			title, body, _ := strings.Cut(strings.TrimLeft(part, "#"), "\n")
			slug := strings.ReplaceAll(notInFragment.ReplaceAllString(strings.ToLower(strings.TrimSpace(title)), ""), " ", "-")
			if slug == fragment {
				return strings.TrimSpace(body)
			}
		}
		t.Errorf("%s: %s has no heading %s", where, name, fragment)
		return ""
	}
	b := readBoard(t)
	for _, l := range b.Links {
		check("the dashboard", l.URL)
	}
	for _, p := range b.Panels {
		for _, l := range p.Links {
			check(p.Title, l.URL)
		}
	}
	for _, r := range readRules(t) {
		url := r.Annotations["runbook_url"]
		if !strings.HasSuffix(url, "/operations.md#"+strings.ToLower(r.Alert)) {
			t.Errorf("%s has the runbook %q, not a heading of its own", r.Alert, url)
		}
		if runbook := check(r.Alert, url); !runbookShape.MatchString(runbook) {
			t.Errorf("the runbook of %s must have a symptom, a check and numbered steps:\n%s", r.Alert, runbook)
		}
	}
}
