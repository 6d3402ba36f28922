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

const (
	// pagesMax is the most pages that the manual may have beside its index.
	pagesMax = 31
	// wordsMax is the most words of all pages, as wc -w counts them. A new text needs a cut elsewhere.
	wordsMax = 52_000
)

// TestIndexListsEveryPage also checks that the manual stays small.
func TestIndexListsEveryPage(t *testing.T) {
	const index = "docs/README.md"
	files, pages := repo(t).others, 0
	words := len(strings.Fields(files[index]))
	for name := range files {
		if path.Dir(name) != "docs" || path.Ext(name) != ".md" || name == index {
			continue
		}
		pages++
		words += len(strings.Fields(files[name]))
		if !strings.Contains(files[index], "]("+path.Base(name)+")") {
			t.Errorf("%s doesn't list %s", index, name)
		}
	}
	if pages > pagesMax || words > wordsMax {
		t.Errorf("the manual has %d pages and %d words, want at most %d and %d", pages, words, pagesMax, wordsMax)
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

// TestReleasedLinksResolve checks the pages and headings that the alerts, dashboard, chart, packages and messages of each release name.
func TestReleasedLinksResolve(t *testing.T) {
	for page, headings := range map[string]string{
		"docs/commands.md": "", "docs/config.md": "", "docs/incidents.md": "", "docs/java.md": "", "docs/metrics.md": "",
		"docs/performance.md": "", "docs/production.md": "", "docs/python-node.md": "",

		"docs/clients.md":    "errors",
		"docs/cluster.md":    "a-node-that-was-started-alone",
		"docs/install.md":    "moving-the-data",
		"docs/kubernetes.md": "proxy-sidecar same-zone-routing",
		"docs/migrating.md":  "a-shared-redis cut-over",
		"docs/moving.md":     "if-the-copy-fails",
		"docs/recovery.md":   "a-rolled-back-vm-or-volume an-unreadable-snapshot diverged-replicas",
		"docs/redlock.md":    "seats",
		"docs/security.md":   "cluster-secret",
		"docs/limits.md":     "connections disk memory",
		"docs/locks.md":      "watching",
		"docs/operations.md": `alerts connections disk memory what-an-error-means-to-a-client a-slow-disk partial-faults
			redfencewithoutleader redfencenodewithoutleader redfencenodegone redfenceleaderchanges redfencenodelags
			redfencelosestime redfenceslowcommits redfencelongwaits redfenceleasesrunout redfenceunknownoutcomes
			redfencerefusescommands redfencemisdirectedlocks redfencecertificateexpires redfencefault redfencecertificaterefused
			redfenceconnectionslow redfencedisklow redfencememorylow redfenceuserconnectionslow redfenceusermemorylow
			redfenceclockoffset redfencehistorywritesfail redfencelockoverrun redfencelockstuck redfencenonodeready
			redfencereplicasdiverged closed-connections redfencebackupold redfenceproxymoves redfenceproxywithoutnode`,
	} {
		if repo(t).others[page] == "" {
			t.Errorf("%s doesn't exist", page)
		}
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
