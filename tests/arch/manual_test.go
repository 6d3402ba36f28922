package arch

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"
)

// readmeLinesMax keeps the README short enough to decide on in five minutes.
const readmeLinesMax = 149

func TestReadmeIsShort(t *testing.T) {
	if lines := strings.Count(repo(t).others["README.md"], "\n"); lines > readmeLinesMax {
		t.Errorf("README.md has %d lines, want at most %d", lines, readmeLinesMax)
	}
}

// TestEveryPageIsLinked checks that a reader can reach each page of the manual from the README or the contributing guide.
func TestEveryPageIsLinked(t *testing.T) {
	tr := repo(t)
	index := tr.others["README.md"] + tr.others["CONTRIBUTING.md"]
	for name := range tr.others {
		if path.Dir(name) == "docs" && !strings.Contains(index, "]("+name) {
			t.Errorf("neither README.md nor CONTRIBUTING.md links to %s", name)
		}
	}
}

// TestVersionsHaveNumbers checks that only the version table names the commits of versions.
func TestVersionsHaveNumbers(t *testing.T) {
	pages := repo(t).others
	table := regexp.MustCompile(`(?m)^(\| \d+\.\d+\.\d+ \|.*\n)+`).FindString(pages["docs/format.md"])
	commits := regexp.MustCompile(`\b[0-9a-f]{7}`).FindAllString(table, -1)
	if len(commits) == 0 {
		t.Fatal("docs/format.md has no table of versions and commits")
	}
	for name, text := range pages {
		for _, commit := range commits {
			if path.Ext(name) == ".md" && strings.Contains(strings.Replace(text, table, "", 1), commit) {
				t.Errorf("%s names a version by the commit %s", name, commit)
			}
		}
	}
}

var pageReference = regexp.MustCompile(`\b(docs/[a-z-]+\.md)(?:#([a-z0-9-]+))?`)

// TestCodeNamesExistingPages checks the pages and headings that source files and deployment files name.
func TestCodeNamesExistingPages(t *testing.T) {
	tr := repo(t)
	check := func(name, text string) {
		for _, m := range pageReference.FindAllStringSubmatch(text, -1) {
			if page, ok := tr.others[m[1]]; !ok || m[2] != "" && !hasHeading(page, m[2]) {
				t.Errorf("%s names %s, which doesn't exist", name, m[0])
			}
		}
	}
	for _, s := range tr.sources {
		check(s.path, s.text)
	}
	for name, text := range tr.others {
		check(name, text)
	}
}

// TestReleasedLinksResolve checks the headings to which the alerts and the dashboard of each release link. Operators have copies of both.
func TestReleasedLinksResolve(t *testing.T) {
	for page, headings := range map[string]string{
		"docs/clients.md": "errors",
		"docs/limits.md":  "connections disk memory",
		"docs/locks.md":   "watching",
		"docs/operations.md": `alerts connections disk memory what-an-error-means-to-a-client
			redfencewithoutleader redfencenodewithoutleader redfencenodegone redfenceleaderchanges redfencenodelags
			redfencelosestime redfenceslowcommits redfencelongwaits redfenceleasesrunout redfenceunknownoutcomes
			redfencerefusescommands redfencemisdirectedlocks redfencecertificateexpires redfencefault redfencecertificaterefused
			redfenceconnectionslow redfencedisklow redfencememorylow redfenceuserconnectionslow redfenceusermemorylow
			redfenceclockoffset redfencehistorywritesfail redfencelockoverrun redfencelockstuck redfencenonodeready
			redfencereplicasdiverged`,
	} {
		for heading := range strings.FieldsSeq(headings) {
			if !hasHeading(repo(t).others[page], heading) {
				t.Errorf("%s has no heading %s", page, heading)
			}
		}
	}
}

// TestNamedTestsExist: each test that a page names is there. A page may name the beginning of a name, as `go test -run` takes it.
func TestNamedTestsExist(t *testing.T) {
	tr := repo(t)
	var names strings.Builder
	for _, s := range tr.sources {
		if s.test {
			for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)`).FindAllStringSubmatch(s.text, -1) {
				fmt.Fprintln(&names, m[1])
			}
		}
	}
	for page, text := range tr.others {
		if !strings.HasSuffix(page, ".md") {
			continue
		}
		for _, name := range regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(text, -1) {
			if !strings.Contains(names.String(), name) {
				t.Errorf("%s names %s, which is no test", page, name)
			}
		}
	}
}
