package compat_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// languageTable has the rows of one language.
type languageTable struct {
	Name string
	Rows []string
	// Codes is the code that is too long for the rows.
	Codes []tokenCode

	above []string // the cells of the last row
}

// matrixPage returns the compatibility matrix, which ends docs/clients.md.
func matrixPage(t *testing.T, r *results) string {
	t.Helper()
	page := struct {
		Counts             counts
		Programs           []string
		Languages          []languageTable
		Overruns, Refusals []string
	}{Counts: countRows(r), Programs: programRows(), Overruns: unseenReleases.rows(), Refusals: unseenRefusals.rows()}
	for _, name := range languages {
		table := languageTable{Name: name}
		// Libraries that ran come before replays.
		for _, replayed := range []bool{false, true} {
			for _, l := range allLibraries() {
				if l.Language == name && l.Spoken == replayed {
					table.add(l, r)
				}
			}
		}
		page.Languages = append(page.Languages, table)
	}
	return render(t, "matrix.tmpl", page)
}

func (table *languageTable) add(l *library, r *results) {
	cells, above := rowCells(l, r), table.above
	table.above = slices.Clone(cells)
	for i := firstDitto; i < len(above); i++ {
		if cells[i] == above[i] && strings.Count(cells[i], " ") > 1 {
			cells[i] = "*as above*"
		}
	}
	table.Rows = append(table.Rows, tableRow(cells...))
	if c := l.code(); !c.inline() && !slices.Contains(table.Codes, c) {
		table.Codes = append(table.Codes, c)
	}
}

// programRows returns the rows of the snippets, in the order of languages. Neighbors that need the same packages share a row.
func programRows() (rows []string) {
	chains := slices.Clone(toolchains)
	slices.SortFunc(chains, func(a, b *toolchain) int { return a.libraries[0].rank() - b.libraries[0].rank() })
	for _, chain := range chains {
		var links []string
		for i, s := range chain.snippets {
			links = append(links, fmt.Sprintf("[%s](../tests/compat/%s/%s)", s.Title, chain.name, s.File))
			if i+1 == len(chain.snippets) || chain.snippets[i+1].Install != s.Install {
				rows = append(rows, tableRow(chain.libraries[0].Language, strings.Join(links, "; "), quoted(s.Install)))
				links = nil
			}
		}
	}
	return rows
}

// firstDitto is the first column whose text isn't repeated in the next row. A warning about the token, just before it, always is.
const firstDitto = 4

func rowCells(l *library, r *results) []string {
	return []string{l.Name, l.versionCell(r), strings.Join(l.modes(), ", "), l.tokenCell(), l.accessCell(), l.notes()}
}

// versionCell returns the tested version, after a warning if a case has failed or has no result.
func (l *library) versionCell(r *results) string {
	ran := r.Libraries[l.Name]
	if ran == nil || len(ran.Topologies) == 0 {
		return "**not run**"
	}
	cell := strings.TrimPrefix(ran.Version, replayPrefix)
	if l.Spoken {
		cell += ", " + replayOnly
	}
	for _, top := range topologies {
		if failed := failedIn(l, top, ran.Topologies[top.name]); len(failed) > 0 {
			return fmt.Sprintf("**failed** (%s: %s) %s", top.name, strings.Join(failed, ", "), cell)
		}
	}
	return cell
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
	case top.proxied:
		return "proxy"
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

// notes returns the library's cell in the column "notes". Cases that share a reason print it once.
func (l *library) notes() string {
	parts := []string{l.Address, l.Quirks}
	for _, c := range cases {
		if !slices.Contains(parts, l.None[c]) {
			parts = append(parts, l.None[c])
		}
	}
	return strings.Join(slices.DeleteFunc(parts, func(text string) bool { return text == "" }), " ")
}

// accessCell returns the ACL patterns that the library's user needs, with any limit on TLS or login.
func (l *library) accessCell() string {
	patterns := quoted(l.access())
	switch {
	case l.NoLogin:
		return patterns + "<br>The library has no login and no TLS: give these rules and `nopass` to the default user. The replay does log in."
	case l.NoTLS != "":
		return patterns + "<br>Tested without TLS: " + l.NoTLS + "."
	case l.NoUser:
		return patterns + "<br>The driver sends no user name: give these rules to the default user."
	}
	return patterns
}

// TestMatrixShowsMissingResults checks that a row can't look tested without results.
func TestMatrixShowsMissingResults(t *testing.T) {
	r, l := readResults(t), &golang.libraries[0]
	if got := l.versionCell(r); got != r.versionOf(l.Name) {
		t.Fatalf("%s doesn't work: %s", l.Name, got)
	}
	delete(r.Libraries[l.Name].Topologies["one node"], "release")
	if got := tableRow(rowCells(l, r)...); !strings.Contains(got, "| **failed** (one node: release) ") {
		t.Errorf("without a result the row is %s", got)
	}
	delete(r.Libraries, l.Name)
	if got := tableRow(rowCells(l, r)...); !strings.Contains(got, "| **not run** |") {
		t.Errorf("without all results the row is %s", got)
	}
}
