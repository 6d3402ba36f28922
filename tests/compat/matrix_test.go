package compat_test

import (
	"fmt"
	"regexp"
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
}

// matrixPage returns the compatibility matrix, which ends docs/clients.md.
func matrixPage(t *testing.T, r *results) string {
	t.Helper()
	page := struct {
		Programs           []string
		Languages          []languageTable
		Overruns, Refusals []string
	}{Programs: programRows(), Overruns: unseenReleases.rows(), Refusals: unseenRefusals.rows()}
	for _, name := range languages {
		table := languageTable{Name: name}
		for _, libraries := range rowsOf(name) {
			table.Rows = append(table.Rows, tableRow(libraries.cells(r)...))
			if c := libraries[0].code(); !c.inline() && examples[c.ID] == "" && !slices.Contains(table.Codes, c) {
				table.Codes = append(table.Codes, c)
			}
		}
		page.Languages = append(page.Languages, table)
	}
	return render(t, "matrix.tmpl", page)
}

// A row of the matrix has the variants of one library. It shows the token code of the first.
type row []*library

// sharedRows has the rows with several variants: the title, and a pattern of their names. The first match counts.
var sharedRows = [][2]string{
	{"Redisson RLock, RFairLock, RSpinLock", `^Redisson R(Fair|Spin)?Lock`},
	{"Redisson RReadWriteLock", `^Redisson RReadWriteLock`},
	{"Spring RedisLockRegistry", `^Spring RedisLockRegistry`},
	{"ShedLock, safeUpdate", `^ShedLock/.*safeUpdate`},
	{"ShedLock", `^ShedLock/`},
	{"redis-py Lock, also asyncio", `^redis-py `},
	{"redlock-ng, also asyncio", `^redlock-ng`},
	{"pottery Redlock, AIORedlock", `^pottery `},
	{"redlock", `^redlock \d/`},
	{"redis-semaphore Mutex, RedlockMutex", `^redis-semaphore, .*Mutex`},
	{"redis-semaphore Semaphore, RedlockSemaphore", `^redis-semaphore, `},
	{"redlock-universal", `^redlock-universal/`},
	{"redsync", `^redsync/`},
	{"rueidislock", `^rueidislock`},
	{"DistributedLock.Redis, also semaphore", `^DistributedLock`},
	{"Symfony Lock", `^Symfony Lock/`},
	{"Laravel Cache::lock", `^Laravel `},
	{"malkusch/lock", `^malkusch/`},
	{"redis-plus-plus", `^redis-plus-plus`},
	{"redlock-cpp", `^redlock-cpp`},
}

// rowName returns the title of the library's row.
func (l *library) rowName() string {
	for _, shared := range sharedRows {
		if regexp.MustCompile(shared[1]).MatchString(l.Name) {
			return shared[0]
		}
	}
	return l.Name
}

// rowsOf returns the rows of a language. Libraries that ran come before replays.
func rowsOf(language string) (rows []row) {
	for _, replayed := range []bool{false, true} {
		for _, l := range allLibraries() {
			if l.Language != language || l.Spoken != replayed {
				continue
			}
			if i := slices.IndexFunc(rows, func(r row) bool { return r[0].rowName() == l.rowName() }); i >= 0 {
				rows[i] = append(rows[i], l)
			} else {
				rows = append(rows, row{l})
			}
		}
	}
	return rows
}

// programRows returns a list item with the snippets of each language.
func programRows() (rows []string) {
	chains := slices.Clone(toolchains)
	slices.SortFunc(chains, func(a, b *toolchain) int { return a.libraries[0].rank() - b.libraries[0].rank() })
	for _, chain := range chains {
		var links []string
		for _, s := range chain.snippets {
			title := s.Title
			if _, variant, ok := strings.Cut(title, ", "); ok {
				title = "with " + strings.TrimSuffix(variant, " and a user")
			}
			links = append(links, fmt.Sprintf("[%s](../tests/compat/%s/%s)", title, chain.name, s.File))
		}
		rows = append(rows, "- "+chain.libraries[0].Language+": "+strings.Join(links, ", ")+"\n")
	}
	return rows
}

// cells returns the columns "library", "tested version", "fencing token" and "notes".
func (libraries row) cells(r *results) []string {
	first := libraries[0]
	name, token := first.rowName(), []string{first.tokenCell()}
	if slices.ContainsFunc(libraries, func(l *library) bool { return l.Masters }) {
		name += " (seats)"
	}
	var notes, access []string
	for _, l := range libraries {
		token = appendNew(token, l.Token)
		if l.NoTokenOnSeats != "" {
			token = appendNew(token, "**None on seats**: "+l.NoTokenOnSeats+".")
		}
		notes = appendNew(notes, l.Quirks, l.None["foreign"])
		access = appendNew(access, l.accessNotes()...)
	}
	return []string{name, libraries.versions(r), strings.Join(token, "<br>"), strings.Join(append(notes, access...), " ")}
}

// appendNew appends the texts that are neither empty nor in list.
func appendNew(list []string, texts ...string) []string {
	for _, text := range texts {
		if text != "" && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// versions returns the tested versions. It names a version once for all its drivers, as in "4.18.1 on go-redis 9.23.0, redigo 1.9.3".
func (libraries row) versions(r *results) string {
	var cells []string
	for _, l := range libraries {
		cells = appendNew(cells, l.versionCell(r))
	}
	text, previous := "", ""
	for _, cell := range cells {
		version, driver, ok := strings.Cut(cell, " on ")
		if ok && version == previous {
			text = strings.TrimSuffix(text, ", "+replayOnly) + ", " + driver
		} else {
			text += "; " + cell
		}
		previous = version
	}
	return strings.TrimPrefix(text, "; ")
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

// accessNotes returns the ACL patterns that the library's user needs, unless the page gives them for many libraries, and any limit on
// TLS or login.
func (l *library) accessNotes() (notes []string) {
	if patterns := strings.TrimSuffix(l.access(), multiplexerAccess); patterns != ownNames && patterns != redissonAccess {
		notes = append(notes, "ACL: "+quoted(patterns)+".")
	}
	switch {
	case l.NoLogin:
		notes = append(notes, "It has no login and no TLS.")
	case l.NoTLS != "":
		notes = append(notes, l.NoTLS+".")
	case l.NoUser:
		notes = append(notes, "It logs in only as the default user.")
	}
	return notes
}

// TestMatrixShowsMissingResults checks that a row can't look tested without results.
func TestMatrixShowsMissingResults(t *testing.T) {
	r, l := readResults(t), &golang.libraries[0]
	if got := l.versionCell(r); got != r.versionOf(l.Name) {
		t.Fatalf("%s doesn't work: %s", l.Name, got)
	}
	delete(r.Libraries[l.Name].Topologies["one node"], "release")
	if got := tableRow(row{l}.cells(r)...); !strings.Contains(got, "| **failed** (one node: release) ") {
		t.Errorf("without a result the row is %s", got)
	}
	delete(r.Libraries, l.Name)
	if got := tableRow(row{l}.cells(r)...); !strings.Contains(got, "| **not run** |") {
		t.Errorf("without all results the row is %s", got)
	}
}

// TestSharedRowShowsFailure checks that a variant that failed can't hide behind the others of its row.
func TestSharedRowShowsFailure(t *testing.T) {
	r, redsync := readResults(t), rowsOf("Go")[0]
	delete(r.Libraries[redsync[1].Name].Topologies["one node"], "release")
	if got := redsync.versions(r); !strings.Contains(got, "; **failed** (one node: release) ") {
		t.Errorf("the versions are %s", got)
	}
}
